create table bookings (id int, slot int);
