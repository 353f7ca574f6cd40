<?php
// Part of ESR Bridge for Totara, free software under the GNU GPL, version 3 or later. See the file LICENSE.

defined('MOODLE_INTERNAL') || die();

function xmldb_local_esrbridge_upgrade($oldversion) {
    global $DB;
    $manager = $DB->get_manager();
    $issameday = 'c.userid = {local_esrbridge_day}.userid AND c.certifid = {local_esrbridge_day}.certifid
                  AND c.timecompleted = {local_esrbridge_day}.timecompleted';

    if ($oldversion < 2026122600) {
        $table = new xmldb_table('local_esrbridge_standing');
        $fields = [
            new xmldb_field('origin', XMLDB_TYPE_CHAR, '6'),
            new xmldb_field('timereplaced', XMLDB_TYPE_INTEGER, '10', null, XMLDB_NOTNULL, null, '0'),
            new xmldb_field('noticedms', XMLDB_TYPE_INTEGER, '15', null, XMLDB_NOTNULL, null, '0'),
        ];
        foreach ($fields as $field) {
            if (!$manager->field_exists($table, $field)) {
                $manager->add_field($table, $field);
            }
        }
        foreach (['local_esrbridge_day', 'local_esrbridge_evidence'] as $name) {
            if (!$manager->table_exists($name)) {
                $manager->install_one_table_from_xmldb_file(__DIR__ . '/install.xml', $name);
            }
        }
        $DB->delete_records('local_esrbridge_day'); // An interrupted upgrade may have filled it.
        \local_esrbridge\days::record_existing();
        // Release 1.0 has reported these expiries with their extensions.
        foreach (['certif_completion', 'certif_completion_history'] as $name) {
            $later = "FROM {" . $name . "} c WHERE $issameday AND c.timeexpires > {local_esrbridge_day}.timeexpires";
            $DB->execute("UPDATE {local_esrbridge_day}
                             SET timeexpires = (SELECT MAX(c.timeexpires) $later)
                           WHERE EXISTS (SELECT 1 $later)");
        }
        upgrade_plugin_savepoint(true, 2026122600, 'local', 'esrbridge');
    }

    if ($oldversion < 2026122601) {
        foreach (['local_esrbridge_link', 'local_esrbridge_assignment'] as $name) {
            if (!$manager->table_exists($name)) {
                $manager->install_one_table_from_xmldb_file(__DIR__ . '/install.xml', $name);
            }
        }
        upgrade_plugin_savepoint(true, 2026122601, 'local', 'esrbridge');
    }

    if ($oldversion < 2026123100) {
        $field = new xmldb_field('basis', XMLDB_TYPE_CHAR, '20');
        foreach ([new xmldb_table('local_esrbridge_standing'), new xmldb_table('local_esrbridge_day')] as $table) {
            if (!$manager->field_exists($table, $field)) {
                $manager->add_field($table, $field);
            }
        }
        upgrade_plugin_savepoint(true, 2026123100, 'local', 'esrbridge');
    }

    if ($oldversion < 2027010500) {
        if (!$manager->table_exists('local_esrbridge_reason')) {
            $manager->install_one_table_from_xmldb_file(__DIR__ . '/install.xml', 'local_esrbridge_reason');
        }
        upgrade_plugin_savepoint(true, 2027010500, 'local', 'esrbridge');
    }

    if ($oldversion < 2027010800) {
        $table = new xmldb_table('local_esrbridge_day');
        $field = new xmldb_field('timeextended', XMLDB_TYPE_INTEGER, '10', null, XMLDB_NOTNULL, null, '0');
        if (!$manager->field_exists($table, $field)) {
            $manager->add_field($table, $field);
        }
        // Releases before 4.0 reported extensions. Those stay, so that the upgrade changes nothing in ESR.
        $isextended = 'c.baselinetimeexpires > 0 AND c.baselinetimeexpires < {local_esrbridge_day}.timeexpires';
        foreach (['certif_completion', 'certif_completion_history'] as $name) {
            $DB->execute("UPDATE {local_esrbridge_day}
                             SET timeextended = timeexpires
                           WHERE state = 'present'
                                 AND EXISTS (SELECT 1 FROM {" . $name . "} c
                                              WHERE $issameday AND $isextended AND c.timeexpires > c.baselinetimeexpires)");
        }
        upgrade_plugin_savepoint(true, 2027010800, 'local', 'esrbridge');
    }

    if ($oldversion < 2027011000) {
        foreach ((array) get_config('local_esrbridge') as $name => $value) {
            if (strpos($name, 'mappings_') === 0 && $list = json_decode($value, true)) {
                // Without a digest, the bridge sends the whole list again.
                $list['digest'] = '';
                $list['questions'] = [];
                foreach ($list['mappings'] as $index => $mapping) {
                    $added = ['subject' => '', 'name' => '', 'state' => '', 'successors' => [], 'waslisted' => $mapping['id'] > 0];
                    $list['mappings'][$index] += $added;
                }
                set_config($name, json_encode($list), 'local_esrbridge');
            }
        }
        upgrade_plugin_savepoint(true, 2027011000, 'local', 'esrbridge');
    }

    return true;
}
