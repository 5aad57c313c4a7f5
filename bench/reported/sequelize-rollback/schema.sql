create table entries (transfer bigint, amount int, primary key (transfer, amount));
