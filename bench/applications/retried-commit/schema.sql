create table payments (key uuid primary key, id bigint not null);
