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

namespace local_esrbridge;

/**
 * The work that was recorded when it happened, because Moodle's own tables do not date it.
 *
 *
 * @package    local_esrbridge
 * @copyright  2026 ESR Bridge contributors
 * @license    https://www.gnu.org/copyleft/gpl.html GNU GPL v3 or later
 */
final class recorded_work {
    /** @var string The table of recorded work. */
    public const TABLE = 'local_esrbridge_result';

    /** @var string The learner opened an activity. Only the last time is kept. */
    public const VIEW = 'view';

    /** @var string They added something, such as a post, an entry or a submission. */
    public const CONTRIBUTION = 'contribution';

    /** @var string They first opened a package on a day. The amount is the seconds that they had spent in it until then. */
    public const LAUNCH = 'launch';

    /** @var string They entered a package, whose learning object is the item. Only the last time is kept. */
    public const SITTING = 'sitting';

    /** @var string A package reported a new pass in an old attempt, or the same one after a retake. The amount is its score. */
    public const PASS = 'pass';

    /** @var string A package reported its earlier pass again. The amount is its score. */
    public const REPEAT = 'repeat';

    /** @var string An assessor said that they passed again. */
    public const CONFIRMATION = 'confirmation';

    /** @var array The rows, oldest first, by user id, course id, part and kind. */
    private array $rows = [];

    /**
     * Loads users' work.
     *
     * @param array $userids
     */
    public function __construct(array $userids) {
        global $DB;
        foreach ($DB->get_records_list(self::TABLE, 'userid', $userids, 'timecreated, id') as $row) {
            $this->rows[$row->userid][$row->courseid][$row->part][$row->kind][] = $row;
        }
    }

    /**
     * Returns a user's rows of one kind, oldest first.
     *
     * @param int $userid
     * @param int $courseid
     * @param string $part
     * @param string $kind
     * @return \stdClass[]
     */
    public function list_rows(int $userid, int $courseid, string $part, string $kind): array {
        return $this->rows[$userid][$courseid][$part][$kind] ?? [];
    }

    /**
     * Returns the columns that identify a user's work of one kind in a part of a course.
     *
     * @param int $userid
     * @param int $courseid
     * @param string $part
     * @param string $kind
     * @return array
     */
    public static function create_key(int $userid, int $courseid, string $part, string $kind): array {
        $cmid = str_starts_with($part, 'cm') ? (int) substr($part, strlen('cm')) : 0;
        return ['userid' => $userid, 'courseid' => $courseid, 'cmid' => $cmid, 'part' => $part, 'kind' => $kind];
    }

    /**
     * Deletes the work that is older than its user's last training of their own in that course.
     */
    public static function delete_old(): void {
        global $DB;
        $table = '{' . self::TABLE . '}';
        $isold = "EXISTS (SELECT 1 FROM {local_esrbridge_record} r
                           WHERE r.userid = $table.userid AND r.courseid = $table.courseid AND r.timecompleted > $table.timecreated
                                 AND r.origin <> 'bridge' AND r.basis <> ? AND r.state NOT IN (?, ?))";
        $DB->delete_records_select(self::TABLE, $isold, [basis::UNKNOWN, ledger::REMOVED, ledger::WITHDRAWN]);
    }
}
