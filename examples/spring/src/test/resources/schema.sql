-- Hibernate creates the tables of the entities. This one has no entity.
CREATE TABLE approval (seal varchar(64) PRIMARY KEY, approver varchar(100) NOT NULL);
