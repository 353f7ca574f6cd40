<?xml version="1.0"?>
<phpunit bootstrap="bootstrap.php" cacheResult="false" convertDeprecationsToExceptions="true"
         failOnEmptyTestSuite="true" failOnRisky="true" failOnSkipped="true" failOnWarning="true">
    <php>
        <ini name="error_reporting" value="-1"/>
    </php>
    <testsuites>
        <testsuite name="moodle">
            <file>clock_test.php</file>
            <directory suffix="_test.php">moodle</directory>
        </testsuite>
        <testsuite name="totara">
            <file>clock_test.php</file>
            <directory suffix="_test.php">totara</directory>
        </testsuite>
    </testsuites>
</phpunit>
