SELECT total FROM `view`;
