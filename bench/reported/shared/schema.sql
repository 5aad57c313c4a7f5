create table tickets (id bigint primary key);
create table closed (id bigint primary key);
