name: booking
services:
  db: { use: postgres, schema: booking.sql }
actions:
  book:
    service: db
    isolation: repeatable read
    sql: insert into bookings select {id}, {key} where not exists (select from bookings where slot = {key})
invariants:
  no double booking:
    always: { service: db, sql: 'select slot, array_agg(id) as ids from bookings group by slot having count(*) > 1' }
