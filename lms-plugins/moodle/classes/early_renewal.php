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
 * Archives a learner's old work at their own request, so that they can do it afresh. The course stays as complete as it was.
 * They can undo that until they have begun new work, because it would lift any limit on attempts. A manager can afterwards too.
 *
 *
 * @package    local_esrbridge
 * @copyright  2026 ESR Bridge contributors
 * @license    https://www.gnu.org/copyleft/gpl.html GNU GPL v3 or later
 */
final class early_renewal {
    /** @var string How a start's archive begins. Any other has the course's completion there, or nothing of the course. */
    private const START_OF_CONTENT = '{"course":{"course_completion_crit_compl"';

    /** @var int A course's modules are archived just before it. */
    private const START_SECONDS = 60;

    /**
     * Returns whether a learner may start a renewal. They may once for each training, or it would lift any limit on attempts.
     *
     * @param ledger $ledger with its criteria
     * @return bool
     */
    public static function is_offered(ledger $ledger): bool {
        return self::is_open($ledger)
            && resets::are_allowed()
            && (self::has_old_work($ledger) || self::list_modules($ledger))
            && !self::find_start($ledger);
    }

    /**
     * Returns whether it is late enough for a renewal, in an account that the bridge manages and a course that can be due.
     *
     * @param ledger $ledger
     * @return bool
     */
    public static function is_open(ledger $ledger): bool {
        $opening = (new renewal_rule($ledger, $ledger->criteria))->get_opening_time();
        return $opening && $opening <= time() && links::list_managed([$ledger->userid]) && due_courses::includes($ledger);
    }

    /**
     * Returns the archive with which a learner started to renew their last training, if they have.
     *
     * @param ledger $ledger
     * @return \stdClass|null its id and timecreated, and isreset if the course has been reset since
     */
    public static function find_start(ledger $ledger): ?\stdClass {
        global $DB;
        $own = $ledger->get_own();
        if (!$own) {
            return null;
        }
        $sql = "SELECT s.id, s.timecreated,
                       (SELECT COUNT(1) FROM {local_esrbridge_reset} r
                         WHERE r.userid = s.userid AND r.courseid = s.courseid AND r.state = s.state AND r.id > s.id
                               AND r.timecompleted > 0) AS isreset
                  FROM {local_esrbridge_reset} s
                 WHERE s.userid = ? AND s.courseid = ? AND s.state = ? AND s.timecompleted = 0 AND s.timecreated >= ?
                       AND " . $DB->sql_like('s.content', '?') . "
              ORDER BY s.id DESC";
        $since = max((new renewal_rule($ledger, $ledger->criteria))->get_opening_time() - self::START_SECONDS, $own->timecompleted);
        $params = [$ledger->userid, $ledger->course->id, resets::DONE, $since, $DB->sql_like_escape(self::START_OF_CONTENT) . '%'];
        return current($DB->get_records_sql($sql, $params, 0, 1)) ?: null;
    }

    /**
     * Returns the courses in which users may have started a renewal, so that the others need no closer look.
     *
     * @param array $userids
     * @return array true by user id and course id
     */
    public static function list_candidates(array $userids): array {
        global $DB;
        [$in, $params] = $DB->get_in_or_equal($userids);
        $where = "userid $in AND state = ? AND timecompleted = 0";
        $courses = [];
        foreach ($DB->get_records_select(resets::TABLE, $where, [...$params, resets::DONE], '', 'id, userid, courseid') as $row) {
            $courses[$row->userid][$row->courseid] = true;
        }
        return $courses;
    }

    /**
     * Returns whether an archive was made by starting a renewal.
     *
     * @param \stdClass $reset
     * @return bool
     */
    public static function is_start(\stdClass $reset): bool {
        return !$reset->timecompleted && str_starts_with($reset->content, self::START_OF_CONTENT);
    }

    /**
     * Starts a learner's renewal.
     *
     * @param int $userid
     * @param int $courseid
     * @return bool false if it is not on offer
     */
    public static function start(int $userid, int $courseid): bool {
        return writes::run_locked(function () use ($userid, $courseid): bool {
            $ledger = comparison::run([$userid])[$userid][$courseid] ?? null;
            if (!$ledger || !self::is_offered($ledger)) {
                return false;
            }
            writes::run_atomically(function () use ($ledger): void {
                foreach ([...self::list_modules($ledger), $ledger] as $course) {
                    self::archive_work($course);
                }
                if (!$ledger->timeshown) {
                    standing_criteria::hold($ledger->userid, $ledger->course->id);
                }
                $ledger->get_own()->timecleared = $ledger->get_own()->timecleared ?: time();
                $ledger->save();
            });
            comparison::run([$userid]); // The course's page lists what is now to do.
            return true;
        });
    }

    /**
     * Puts back the work that starting a renewal archived. Any new work is archived in its place.
     *
     * @param int $userid
     * @param int $courseid
     * @param bool $despitenewwork
     * @return bool false if that cannot be done any more
     */
    public static function undo(int $userid, int $courseid, bool $despitenewwork = false): bool {
        return writes::run_locked(function () use ($userid, $courseid, $despitenewwork): bool {
            $ledger = comparison::run([$userid])[$userid][$courseid] ?? null;
            $archives = $ledger ? self::list_undoable($ledger, $despitenewwork) : [];
            if (!$archives) {
                return false;
            }
            writes::run_atomically(fn() => self::put_back($ledger, $archives));
            comparison::run([$userid]);
            return true;
        });
    }

    /**
     * Puts back the archives of a start. Callers hold the lock, in a transaction.
     *
     * @param ledger $ledger
     * @param array $archives as list_undoable() returns them
     */
    public static function put_back(ledger $ledger, array $archives): void {
        foreach ($archives as $archive) {
            $course = new ledger($ledger->userid, (object) ['id' => $archive->courseid]);
            resets::return_work($course, $archive);
            event\reset_changed::create_for($course, 'undone')->trigger();
        }
        // An earlier time is that of someone else's reset, which still stands.
        if ($ledger->get_own()->timecleared >= min(array_column($archives, 'timecreated'))) {
            $ledger->get_own()->timecleared = 0;
        }
        $ledger->save();
    }

    /**
     * Returns the archives of a started renewal, unless the learner has begun new work or the course has been reset or changed.
     *
     * @param ledger $ledger
     * @param bool $despitenewwork
     * @return \stdClass[]
     */
    public static function list_undoable(ledger $ledger, bool $despitenewwork = false): array {
        global $DB;
        $start = self::find_start($ledger);
        if (!$start || $start->isreset) {
            return [];
        }
        [$in, $params] = $DB->get_in_or_equal([$ledger->course->id, ...self::list_module_ids($ledger)]);
        $where = "courseid $in AND userid = ? AND state = ? AND timecreated >= ?";
        array_push($params, $ledger->userid, resets::DONE, $start->timecreated - self::START_SECONDS);
        $archives = array_filter($DB->get_records_select(resets::TABLE, $where, $params, 'id DESC'), self::is_start(...));
        foreach ($archives as $archive) {
            $work = new work($ledger->userid, $archive->courseid);
            $content = resets::read_content($archive);
            if (!$work->fits($content) || (!$despitenewwork && new_work::is_in($work, $content, $archive->timecreated))) {
                return [];
            }
        }
        return $archives;
    }

    /**
     * Returns the names of what a learner cannot see or open once they have started their renewal.
     *
     * @param ledger $ledger
     * @return \stdClass activities and certificates, each a list of HTML
     */
    public static function describe_closing(ledger $ledger): \stdClass {
        $names = (object) ['activities' => [], 'certificates' => []];
        foreach ([$ledger, ...self::list_modules($ledger)] as $renewed) {
            $course = new course_structure($renewed->course->id);
            $needed = $course->list_needed_parts();
            foreach (array_filter($course->activities, course_structure::is_certificate(...)) as $activity) {
                unset($needed["cm$activity->id"]);
                if ($activity->visible && ($activity->availability || $activity->get_section_info()->availability)) {
                    $names->certificates[] = \html_writer::link($activity->url, $activity->get_formatted_name());
                }
            }
            array_push($names->activities, ...array_values($needed));
        }
        return $names;
    }

    /**
     * Returns whether a course holds work that is too old for a renewal.
     *
     * @param ledger $ledger
     * @return bool
     */
    private static function has_old_work(ledger $ledger): bool {
        return (new renewal_rule($ledger, $ledger->criteria))->has_old_work();
    }

    /**
     * Returns the other courses that a course needs and that have no period of their own, so that nothing else would reset them.
     *
     * @param ledger $ledger
     * @return int[]
     */
    private static function list_module_ids(ledger $ledger): array {
        $ids = array_column((new course_structure($ledger->course->id))->conditions->select(condition::MODULE), 'id');
        return array_filter($ids, fn($id) => empty(courses::load()[$id]->period) && \context_course::instance($id, IGNORE_MISSING));
    }

    /**
     * Returns those of them that hold old work.
     *
     * @param ledger $ledger
     * @return ledger[] each module with its criteria and the records of the course that needs it; never save these
     */
    private static function list_modules(ledger $ledger): array {
        $modules = [];
        foreach (self::list_module_ids($ledger) as $id) {
            $reader ??= new criteria_reader([$ledger->userid]);
            $module = new ledger($ledger->userid, (object) ['id' => $id], $ledger->records);
            $module->criteria = $reader->read($module);
            $modules[] = $module;
        }
        return array_filter($modules, self::has_old_work(...));
    }

    /**
     * Takes the old work out as a reset does, but leaves the course's completion.
     *
     * The archive names no completion, so that nothing puts it back while the renewal is under way.
     *
     * @param ledger $ledger
     */
    private static function archive_work(ledger $ledger): void {
        $work = new work($ledger->userid, $ledger->course->id);
        $renewal = new renewal_work($ledger, $ledger->get_own(), $work);
        $met = $work->read_again(['course' => ['course_completion_crit_compl' => []]]);
        $work->replace($met, []);
        $content = $met + $renewal->take_rest(array_diff($work->list_criteria(), ['course']));
        resets::add($ledger, 0, resets::DONE, $content, $renewal->list_shifts());
        course_progress::clear_caches($ledger);
        event\reset_changed::create_for($ledger, 'reset')->trigger();
    }
}
