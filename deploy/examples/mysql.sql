CREATE DATABASE IF NOT EXISTS vault;
DELIMITER //
CREATE PROCEDURE IF NOT EXISTS vault.remove_user(username VARCHAR(32))
BEGIN
  DECLARE session_id BIGINT DEFAULT 0;
  -- A session may end before it is killed.
  DECLARE CONTINUE HANDLER FOR 1094 BEGIN END;
  sessions: LOOP
    SELECT MIN(id) INTO session_id FROM information_schema.processlist WHERE user = username AND id > session_id;
    IF session_id IS NULL THEN LEAVE sessions; END IF;
    KILL session_id;
  END LOOP;
  IF NOT EXISTS (SELECT * FROM (
    SELECT definer FROM information_schema.views UNION SELECT definer FROM information_schema.triggers UNION
    SELECT definer FROM information_schema.routines UNION SELECT definer FROM information_schema.events
  ) AS objects WHERE definer = CONCAT(username, '@%')) THEN
    SET @statement = CONCAT('DROP USER IF EXISTS ', QUOTE(username));
    PREPARE drop_user FROM @statement;
    EXECUTE drop_user;
  END IF;
END //
