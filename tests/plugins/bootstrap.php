<?php
// Loads one plugin's classes without its LMS. Both plugins have the same namespace, so each needs a run of its own:
//
//     PLUGIN=moodle phpunit -c tests/plugins --testsuite moodle

namespace local_esrbridge;

require_once(__DIR__ . '/cases.php');

define('MOODLE_INTERNAL', true); // Totara's class files exit without it.

$plugin = getenv('PLUGIN') ?: throw new \RuntimeException('Set PLUGIN to the name of the test suite: moodle or totara.');
spl_autoload_register(function (string $class) use ($plugin): void {
    if (preg_match('/^local_esrbridge\\\\(\w+)$/', $class, $match)) {
        require(__DIR__ . "/../../lms-plugins/$plugin/classes/$match[1].php");
    }
});

$zone = new \ReflectionProperty(clock::class, 'zone');
$zone->setValue(null, new \DateTimeZone(cases::ZONE));
