-- The bank's accounts, and the room service's own database.
CREATE ROLE app LOGIN;
CREATE DATABASE bank OWNER app;
CREATE DATABASE hotels OWNER app;

\connect bank app
CREATE TABLE account (name text PRIMARY KEY, balance int NOT NULL CONSTRAINT no_overdraft CHECK (balance >= 0));
INSERT INTO account VALUES ('alice', 1000), ('bob', 1000);

\connect hotels app
CREATE TABLE hotel (name text PRIMARY KEY, available int, reserved int, sold int);
INSERT INTO hotel VALUES ('Lodge', 1, 0, 0), ('Palace', 5, 0, 0);
