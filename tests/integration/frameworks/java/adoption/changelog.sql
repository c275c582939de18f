--liquibase formatted sql
--changeset test:1
INSERT INTO entry VALUES ('migrated');
