<?php
// Part of ESR Bridge for Totara, free software under the GNU GPL, version 3 or later. See the file LICENSE.

namespace local_esrbridge;

defined('MOODLE_INTERNAL') || die();

/**
 * Works out from Totara's completion log which days a completion had before it was edited.
 *
 * Row ids are not enough: a learner's completion reuses the current row, an administrator may move a day from the history
 * to the current row, and cron moves it back. The log is always in English.
 */
final class edit_log {

    const CURRENT = 'current';

    /** An import logs a history row before it has an id. */
    const IMPORTED = 'Unknown - new history record';

    /** @var string[] the day in each row, by history id or CURRENT */
    private $rows = [];

    /** @var string[][] each logged day's earlier days, the latest first */
    private $earlierdays = [];

    /**
     * Replays the log since the stored days last changed.
     *
     * @param \stdClass[] $stored by day
     */
    public function __construct(int $userid, int $programid, array $stored) {
        global $DB;
        foreach ($stored as $day => $row) {
            if ($row->state === days::PRESENT) {
                $this->rows += array_fill_keys(array_filter([$row->historyid, $row->currentid ? self::CURRENT : 0]), $day);
            }
        }
        $since = intdiv(max(array_column($stored, 'noticedms')), 1000);
        $entries = $DB->get_records_select_menu('prog_completion_log', 'programid = ? AND userid = ? AND timemodified >= ?',
            [$programid, $userid, $since], 'id', 'id, description');
        foreach ($entries as $entry) {
            $this->replay((string) $entry);
        }
    }

    /**
     * Returns the days that a completion had before, the latest first, or null if the log does not have its day.
     */
    public function find_earlier_days(string $day): ?array {
        return $this->earlierdays[$day] ?? null;
    }

    private function replay(string $entry): void {
        $row = preg_match('~<li>ID: ([^<]+)</li>~', $entry, $match) ? $match[1] : self::CURRENT;
        if (!preg_match('~<li>Renewal status: .*?<li>Completion date: [^<]*\(([^()<]*)\)</li>~', $entry, $match)) {
            if ($row !== self::CURRENT) { // The history row was deleted.
                unset($this->rows[$row]);
            }
            return;
        }
        $day = clock::day((int) $match[1]);
        $before = $this->rows[$row] ?? '';
        $others = array_diff_key($this->rows, [$row => '']);
        if ($day === '') {
            // A reset record keeps its day, so that entering another counts as an edit, unless the history has that day.
            $this->rows[$row] = in_array($before, $others, true) ? '' : $before;
            return;
        }
        $this->rows[$row] = $day;
        if ($day === $before || in_array($day, $others, true)) {
            return;
        }
        if ($row === self::IMPORTED || preg_match('/^[^<]*user certified/i', $entry)) {
            $before = '';
        } else if ($before === '' && preg_match('/^Completion history manually edited/', $entry)) {
            $before = $this->rows[self::IMPORTED] ?? '';
        }
        $this->earlierdays[$day] = $before === '' ? [] : array_merge([$before], $this->earlierdays[$before] ?? []);
    }
}
