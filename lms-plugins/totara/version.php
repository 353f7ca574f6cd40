<?php
// This file is part of ESR Bridge for Totara.
//
// ESR Bridge for Totara is free software: you can redistribute it and/or modify it under the terms of the GNU General
// Public License as published by the Free Software Foundation, either version 3 of the License, or (at your option) any
// later version. It comes without any warranty; see the file LICENSE.

defined('MOODLE_INTERNAL') || die();

$plugin->component = 'local_esrbridge';
$plugin->version = 2027011000;
$plugin->release = '8.0.0';
$plugin->requires = 2017111309; // Totara 13.1.
$plugin->maturity = MATURITY_STABLE;
