create table tickets (id bigint primary key);
create table closed (id bigint primary key);
create rule announce as on insert to tickets do also notify tickets;
