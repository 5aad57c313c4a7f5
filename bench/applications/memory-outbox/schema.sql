create table orders (id bigint primary key, mailed boolean not null default false);
