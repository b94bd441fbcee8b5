# Stands in for the migrations in your app's image.
migration: CREATE TABLE IF NOT EXISTS invoices (id int)
