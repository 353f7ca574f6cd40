<?php
// Part of ESR Bridge for Totara, free software under the GNU GPL, version 3 or later. See the file LICENSE.

namespace local_esrbridge;

defined('MOODLE_INTERNAL') || die();

/**
 * Creates evidence through Totara's completion import, without a file or cron.
 *
 * The options that an administrator chose on the upload form are site-wide; they are overridden for this request
 * only. The import identifies a batch by its upload time in seconds, so each batch needs its own second.
 */
final class import {

    const TABLE = 'totara_compl_import_cert';

    const SETTINGS = [
        'csvdateformat' => 'Y-m-d',
        'create_evidence' => '1',
        'forcecaseinsensitivecertification' => '0',
    ];

    /**
     * Imports rows. If the batch fails, they are imported one by one, so that a bad row does not block the others.
     *
     * @param array $rows as for run_batch
     * @param callable $afterimport gets the keys of imported rows, inside the import's transaction
     * @return string[] an error code for each row, empty on success, with the keys of the rows
     */
    public static function run_rows(array $rows, callable $afterimport): array {
        if (!$rows) {
            return [];
        }
        try {
            return array_map(function($row) {
                return $row->importerror ? 'import-' . strtok($row->importerrormsg, ';') : '';
            }, self::run_batch($rows, $afterimport));
        } catch (\Throwable $error) {
            if (count($rows) === 1) {
                return [key($rows) => 'import-failed'];
            }
            $codes = [];
            foreach ($rows as $key => $row) {
                $codes += self::run_rows([$key => $row], $afterimport);
            }
            return $codes;
        }
    }

    /**
     * Imports rows atomically.
     *
     * @param array $rows username, certificationshortname, certificationidnumber, completiondate, duedate; by any key
     * @param callable $afterimport
     * @return \stdClass[] the rows after the import, with the same keys
     * @throws \Throwable if the import fails; nothing is changed
     */
    private static function run_batch(array $rows, callable $afterimport): array {
        global $CFG, $DB, $USER;
        require_once($CFG->dirroot . '/totara/completionimport/lib.php');
        require_once($CFG->dirroot . '/totara/customfield/fieldlib.php');
        $plugin = 'totara_completionimport_certification';
        $before = [$CFG->forced_plugin_settings[$plugin] ?? null, $USER->timezone];
        $CFG->forced_plugin_settings[$plugin] = self::SETTINGS;
        $USER->timezone = '99'; // Dates become midnight in the user's zone; 99 is the site's zone.
        $transaction = $DB->start_delegated_transaction();
        try {
            $imported = self::import($rows);
            $afterimport(array_keys($rows));
            $transaction->allow_commit();
        } catch (\Throwable $error) {
            $transaction->rollback($error);
        } finally {
            [$settings, $USER->timezone] = $before;
            if ($settings === null) {
                unset($CFG->forced_plugin_settings[$plugin]);
            } else {
                $CFG->forced_plugin_settings[$plugin] = $settings;
            }
        }
        return $imported;
    }

    private static function import(array $rows): array {
        global $DB;
        $second = self::wait_for_unused_second();
        $ids = [];
        foreach ($rows as $key => $row) {
            $ids[$key] = $DB->insert_record(self::TABLE, self::build_record($row, $second, count($ids) + 2));
        }
        import_data_checks('certification', $second);
        import_data_adjustments('certification', $second);
        create_evidence('certification', $second);
        if ($DB->count_records(self::TABLE, ['timecreated' => $second]) !== count($rows)) {
            // An administrator uploaded a file in the same second, and its rows were mixed with ours.
            throw new \moodle_exception('busy', 'local_esrbridge');
        }
        if (isset($DB->get_columns(self::TABLE)['processed'])) {
            $DB->set_field(self::TABLE, 'processed', 1, ['timecreated' => $second]);
        }
        $imported = $DB->get_records(self::TABLE, ['timecreated' => $second]);
        return array_map(function($id) use ($imported) {
            return $imported[$id];
        }, $ids);
    }

    private static function build_record(array $row, int $second, int $number): \stdClass {
        global $USER;
        return (object) ($row + [
            'completiondateparsed' => clock::midnight($row['completiondate']),
            'importerror' => 0,
            'importerrormsg' => '',
            'importuserid' => $USER->id,
            'rownumber' => $number,
            'timecreated' => $second,
            'timeupdated' => 0,
        ]);
    }

    private static function wait_for_unused_second(): int {
        global $DB;
        while ($DB->record_exists(self::TABLE, ['timecreated' => time()])) {
            usleep(100000);
        }
        return time();
    }
}
