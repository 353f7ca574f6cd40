<?php
// Records completions in this process, and prints the processor time of PHP and of its PostgreSQL session.
// Usage: php upload.php SERVER_FOLDER upload|plugin, with the rows as JSON on standard input.

define('CLI_SCRIPT', true);
require($argv[1] . '/config.php');
require_once($CFG->dirroot . '/totara/completionimport/lib.php');

const ROWS_PER_CALL = 200;
const TICKS_PER_SECOND = 100;

function read_usage(): array {
    global $DB;
    $php = getrusage();
    $postgres = explode(' ', file_get_contents('/proc/' . $DB->get_field_sql('SELECT pg_backend_pid()') . '/stat'));
    return [
        'php' => $php['ru_utime.tv_sec'] + $php['ru_stime.tv_sec'] + ($php['ru_utime.tv_usec'] + $php['ru_stime.tv_usec']) / 1e6,
        'postgres' => ($postgres[13] + $postgres[14]) / TICKS_PER_SECOND,
        'queries' => $DB->perf_get_queries(),
    ];
}

/** Does what the upload form and its task do, with the action "certify if more recent". */
function record_by_upload(array $rows) {
    set_config('importactioncertification', COMPLETION_IMPORT_OVERRIDE_IF_NEWER, 'totara_completionimport_certification');
    $csv = implode(',', get_columnnames('certification')) . "\n";
    foreach ($rows as $row) {
        $csv .= "{$row['user']},{$row['certification']},{$row['certification']},{$row['completed_on']},\n";
    }
    $time = time();
    \totara_completionimport\csv_import::basic_import($csv, 'certification', $time);
    $task = new \totara_completionimport\task\import_certification_completions_task();
    $task->set_custom_data(['importname' => 'certification', 'importtime' => $time]);
    $task->execute();
}

function record_by_plugin(array $rows) {
    foreach (array_chunk($rows, ROWS_PER_CALL) as $batch) {
        \local_esrbridge\operations::run('record_completions', ['rows' => $batch, 'assign' => false]);
    }
}

\core\session\manager::set_user(get_admin());
$rows = json_decode(stream_get_contents(STDIN), true);
$before = read_usage();
"record_by_$argv[2]"($rows);
$used = read_usage();
foreach ($before as $name => $value) {
    $used[$name] -= $value;
}
echo "\n" . json_encode($used);
