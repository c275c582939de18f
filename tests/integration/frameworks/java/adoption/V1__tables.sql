CREATE TABLE entry (id text PRIMARY KEY, code int UNIQUE INITIALLY DEFERRED, version int DEFAULT 0);
CREATE TABLE entry_tags (entry_id text, tags text);
