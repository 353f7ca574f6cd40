<?php
// This file is part of the ESR Bridge plugin for Moodle.
//
// This plugin is free software: you can redistribute it and/or modify
// it under the terms of the GNU General Public License as published by
// the Free Software Foundation, either version 3 of the License, or
// (at your option) any later version.
//
// This plugin is distributed in the hope that it will be useful,
// but WITHOUT ANY WARRANTY; without even the implied warranty of
// MERCHANTABILITY or FITNESS FOR A PARTICULAR PURPOSE.  See the
// GNU General Public License for more details.
//
// You should have received a copy of the GNU General Public License
// along with this plugin.  If not, see <https://www.gnu.org/licenses/>.

/**
 * Upgrades the plugin.
 *
 * @package    local_esrbridge
 * @copyright  2026 ESR Bridge contributors
 * @license    https://www.gnu.org/copyleft/gpl.html GNU GPL v3 or later
 */

/**
 * Upgrades the plugin from an earlier version.
 *
 * @param int $oldversion
 * @return bool
 */
function xmldb_local_esrbridge_upgrade(int $oldversion): bool {
    global $DB;
    if ($oldversion < 2026122600) {
        local_esrbridge_upgrade_tables();
        // Release 1.0 declared a service, which Moodle would now delete with its tokens. It becomes the site's own.
        $DB->set_field('external_services', 'component', null, ['component' => 'local_esrbridge']);
        // With this function, the driver moodle-rest can check that confidential profile fields are hidden.
        local_esrbridge_upgrade_services('ask', ['get_site']);
        upgrade_plugin_savepoint(true, 2026122600, 'local', 'esrbridge');
    }
    if ($oldversion < 2026122900) {
        local_esrbridge_upgrade_tables();
        local_esrbridge_upgrade_services('get_changes', ['list_managed', 'set_managed', 'preview_resets', 'undo_resets']);
        foreach ($DB->get_records_select_menu('course', "idnumber <> ''", null, '', 'id, idnumber') as $id => $idnumber) {
            $DB->set_field('local_esrbridge_course', 'idnumber', $idnumber, ['courseid' => $id]);
        }
        // Until the bridge names the accounts that it manages, they are those that it has written training to.
        $haswritten = "userid IN (SELECT userid FROM {local_esrbridge_record} WHERE origin = 'bridge' AND state <> 'withdrawn')
                       OR userid IN (SELECT userid FROM {local_esrbridge_evidence})";
        $DB->set_field_select('local_esrbridge_link', 'managed', 1, $haswritten);
        upgrade_plugin_savepoint(true, 2026122900, 'local', 'esrbridge');
    }
    if ($oldversion < 2026122902) {
        local_esrbridge_upgrade_services('find_accounts', ['find_deleted']);
        local_esrbridge_upgrade_services('set_managed', ['list_waiting_resets', 'approve_resets']);
        upgrade_plugin_savepoint(true, 2026122902, 'local', 'esrbridge');
    }
    if ($oldversion < 2026123100) {
        local_esrbridge_upgrade_tables();
        local_esrbridge\reset_message::disable();
        set_config('reissuefrom', time(), 'local_esrbridge');
        foreach ($DB->get_fieldset('local_esrbridge_reset', 'id', ['state' => 'done']) as $id) {
            $archive = $DB->get_record('local_esrbridge_reset', ['id' => $id]);
            local_esrbridge\archived_files::keep(local_esrbridge\resets::read_content($archive));
        }
        upgrade_plugin_savepoint(true, 2026123100, 'local', 'esrbridge');
    }
    if ($oldversion < 2026123101) {
        local_esrbridge_upgrade_services('get_changes', ['list_requirements']);
        upgrade_plugin_savepoint(true, 2026123101, 'local', 'esrbridge');
    }
    if ($oldversion < 2027010200) {
        local_esrbridge_upgrade_tables();
        // This release counts work that earlier ones did not. What they have already seen is left to a teacher.
        set_config('timeupgraded', local_esrbridge_upgrade_get_last_night(), 'local_esrbridge');
        upgrade_plugin_savepoint(true, 2027010200, 'local', 'esrbridge');
    }
    if ($oldversion < 2027010500) {
        local_esrbridge_upgrade_tables();
        local_esrbridge_upgrade_services('get_changes', ['set_mappings']);
        set_config('resets', 1, 'local_esrbridge');
        set_config('gradebookmarksfrom', local_esrbridge_upgrade_get_last_night(), 'local_esrbridge');
        upgrade_plugin_savepoint(true, 2027010500, 'local', 'esrbridge');
    }
    if ($oldversion < 2027010800) {
        local_esrbridge_upgrade_tables();
        local_esrbridge_upgrade_stamp_records();
        local_esrbridge_upgrade_options();
        foreach (['timeupgraded', 'gradebookmarksfrom', 'reissuefrom', 'strictviews'] as $name) {
            unset_config($name, 'local_esrbridge');
        }
        upgrade_plugin_savepoint(true, 2027010800, 'local', 'esrbridge');
    }
    if ($oldversion < 2027011000) {
        local_esrbridge_upgrade_tables();
        local_esrbridge_upgrade_mappings();
        upgrade_plugin_savepoint(true, 2027011000, 'local', 'esrbridge');
    }
    return true;
}

/**
 * Gives the stored lists of mappings today's values. Without a digest, the bridge sends each list again.
 */
function local_esrbridge_upgrade_mappings(): void {
    foreach ((array) get_config('local_esrbridge') as $name => $value) {
        if (str_starts_with($name, 'mappings_') && $list = json_decode($value, true)) {
            $mappings = array_map(fn($mapping) => $mapping + ['name' => '', 'state' => '', 'successors' => []], $list['mappings']);
            set_config($name, json_encode(['digest' => '', 'mappings' => $mappings, 'questions' => []] + $list), 'local_esrbridge');
        }
    }
}

/**
 * Returns when the nightly task last compared everyone.
 *
 * @return int
 */
function local_esrbridge_upgrade_get_last_night(): int {
    $task = core\task\manager::get_scheduled_task(local_esrbridge\task\expire_training::class);
    return ($task ? $task->get_last_run_time() : 0) ?: time();
}

/**
 * Stamps the records whose work and certificates a release before 6.0 has dealt with, so that none is judged again.
 */
function local_esrbridge_upgrade_stamp_records(): void {
    global $DB;
    $config = get_config('local_esrbridge');
    $timejudged = (int) max($config->timeupgraded ?? 0, $config->gradebookmarksfrom ?? 0);
    $DB->set_field_select('local_esrbridge_record', 'timejudged', $timejudged, 'timejudged < ?', [$timejudged]);
    $DB->set_field_select('local_esrbridge_record', 'keepscertificate', 1, 'timecompleted < ?', [$config->reissuefrom ?? 0]);
}

/**
 * Gives the site a new one's options, unless an administrator has changed them.
 *
 * The set-up stores every option, so "off" and 0 days are a choice only on a site that began with another value.
 */
function local_esrbridge_upgrade_options(): void {
    $config = get_config('local_esrbridge');
    $lacksdays = isset($config->timeupgraded) && empty($config->renewaldays);
    $lacksreminders = isset($config->gradebookmarksfrom) && empty($config->reminders);
    if (!$lacksdays && !$lacksreminders) {
        return;
    }
    // The first night makes up for the reminders that learners have missed, because it may reset their courses.
    $days = $lacksdays ? 60 : (int) ($config->renewaldays ?? 0);
    set_config('timereminded', time() - (max($days, 30) + 1) * DAYSECS, 'local_esrbridge');
    set_config('renewaldays', $days, 'local_esrbridge');
    if ($lacksreminders) {
        set_config('reminders', 1, 'local_esrbridge');
    }
}

/**
 * Adds the tables and fields of install.xml that the site lacks.
 */
function local_esrbridge_upgrade_tables(): void {
    global $DB;
    $manager = $DB->get_manager();
    $file = new xmldb_file(__DIR__ . '/install.xml');
    $file->loadXMLStructure();
    foreach ($file->getStructure()->getTables() as $table) {
        if (!$manager->table_exists($table)) {
            $manager->create_table($table);
        }
        foreach ($table->getFields() as $field) {
            if (!$manager->field_exists($table, $field)) {
                $manager->add_field($table, $field);
            }
        }
    }
}

/**
 * Adds functions of the plugin to each service that has another.
 *
 * @param string $existing
 * @param array $names
 */
function local_esrbridge_upgrade_services(string $existing, array $names): void {
    global $DB;
    $table = 'external_services_functions';
    $getserviceids = fn($name) => $DB->get_fieldset($table, 'externalserviceid', ['functionname' => "local_esrbridge_$name"]);
    foreach ($names as $name) {
        foreach (array_diff($getserviceids($existing), $getserviceids($name)) as $id) {
            $DB->insert_record($table, ['externalserviceid' => $id, 'functionname' => "local_esrbridge_$name"]);
        }
    }
}
