-- For MySQL and MariaDB. Times are in UTC.
CREATE TABLE seller (
    id      bigint AUTO_INCREMENT PRIMARY KEY,
    name    varchar(100) NOT NULL,
    account varchar(100) NOT NULL,
    rate    decimal(5, 4) NOT NULL,
    picture varchar(200)
);
CREATE INDEX seller_picture ON seller (picture);

CREATE TABLE sale (
    id        bigint AUTO_INCREMENT PRIMARY KEY,
    seller_id bigint NOT NULL,
    amount    decimal(15, 2) NOT NULL,
    booked_at datetime(6) NOT NULL,
    FOREIGN KEY (seller_id) REFERENCES seller (id)
);
CREATE INDEX sale_booked ON sale (booked_at);
CREATE INDEX sale_seller ON sale (seller_id, booked_at);

CREATE TABLE payout (
    id        bigint AUTO_INCREMENT PRIMARY KEY,
    period    varchar(10) NOT NULL,
    seller_id bigint NOT NULL,
    revenue   decimal(15, 2) NOT NULL,
    rate      decimal(5, 4) NOT NULL, -- kept for corrections, because the seller's may change
    amount    decimal(15, 2) NOT NULL,
    UNIQUE (period, seller_id),
    FOREIGN KEY (seller_id) REFERENCES seller (id)
);

CREATE TABLE approval (
    seal     varchar(64) PRIMARY KEY,
    approver varchar(100) NOT NULL
);
