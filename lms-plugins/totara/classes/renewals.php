<?php
// Part of ESR Bridge for Totara, free software under the GNU GPL, version 3 or later. See the file LICENSE.

namespace local_esrbridge;

defined('MOODLE_INTERNAL') || die();

/**
 * Certifies users from their own courses where Totara would not, because they were certified already or not assigned.
 *
 * Such a day has the origin "lms", so that it reaches ESR, and a prior state, which no other day of that origin has.
 */
final class renewals {
    /** Matches what the course completion editor logs, which is always in English. */
    public const EDITED = '% manually %';

    /** Replaces the basis of a day that was removed with its work, so that a further correction can bring it back. */
    private const REVOKED = 'revoked';

    private $paths;
    private $programs;

    /** @var course_work[][] by user id and course id */
    private $work;

    public function __construct(array $userids) {
        completions::load_libraries();
        $userids = array_values(array_unique($userids));
        $this->paths = course_sets::load_all();
        $this->programs = array_column(completions::select_programs("p.idnumber <> ''"), null, 'certifid');
        $this->work = (new course_results($userids))->load_work($userids);
    }

    /**
     * Returns whether Totara would certify a newly assigned user from training that is newer than this day.
     */
    public function has_newer_first_completion(\stdClass $day): bool {
        $rule = new renewal_rule([$day]);
        $basis = $this->find_current_basis($day, course_sets::PRIMARY_PATH);
        return $basis && $basis->time >= $rule->since && $this->find($day, $rule);
    }

    /**
     * Returns the basis on which a user's current courses complete a path, as Totara will see it, or null.
     */
    private function find_current_basis(\stdClass $day, int $path): ?basis {
        $sets = $this->paths[$day->certifid][$path] ?? null;
        return $sets ? $sets->find_basis($this->list_current($day->userid)) : null;
    }

    /**
     * Records a user's newer training, and returns whether there was any.
     *
     * @param \stdClass $key userid and certifid
     * @param \stdClass[] $days the user's days in that certification
     * @param bool $isassigned whether Totara follows the user's courses, and so certifies them itself when they are due
     */
    public function renew(\stdClass $key, array $days, bool $isassigned): bool {
        $rule = new renewal_rule($days);
        $basis = $this->find($key, $rule);
        $row = $basis ? $this->build_row($key, $basis->time) : null;
        if (!$row || self::was_entered($row, $days)) {
            return false;
        }
        [$record] = record::load([$row]);
        if ($isassigned && (!$record->current || $record->get_state() == CERTIFCOMPLETIONSTATE_ASSIGNED)) {
            return false;
        }
        $decision = $record->decide_renewal($row, !$rule->unusedsince);
        if (!$decision) {
            return false;
        }
        $isdue = $record->get_state() != CERTIFCOMPLETIONSTATE_CERTIFIED;
        if ($isassigned && $isdue && $this->find_current_basis($key, $record->current->certifpath)) {
            return false; // Totara's own task is about to certify them.
        }
        $days[] = self::write($row, $record, $decision, $basis);
        $this->keep_progress($days);
        return true;
    }

    /**
     * Opens a window that is due or nearly so, if cron would reset unfinished work by opening it.
     *
     * @param \stdClass[] $days the user's days in one certification
     */
    public function keep_progress(array $days): void {
        $rule = new renewal_rule($days);
        $path = $this->paths[$rule->last->certifid][course_sets::RENEWAL_PATH] ?? null;
        $row = $this->build_row($rule->last, $rule->last->timecompleted);
        if (!$path || !$row) {
            return;
        }
        $completed = array_intersect_key($this->list_current($row->user->id), array_flip($path->list_courses()));
        $unused = array_filter($completed, function (basis $course) use ($rule) {
            return $course->time >= $rule->unusedsince;
        });
        if (!$path->find_basis($unused)) { // Otherwise Totara would certify them again, from older work.
            $resetids = array_keys(array_diff_key($completed, $unused));
            window::open_if_started($row, array_diff($path->list_courses(), $resetids), $resetids);
        }
    }

    /**
     * Removes the last completion if it is a renewal whose work has since been corrected away, and returns whether it did.
     *
     * @param \stdClass[] $days the user's days in one certification
     */
    public function revoke(array $days): bool {
        global $DB;
        $last = (new renewal_rule($days))->last;
        $row = $this->build_row($last, $last->timecompleted);
        if (!$row || !self::is_renewal($last)) {
            return false;
        }
        $before = new renewal_rule(array_diff_key($days, [$row->day => true]));
        $timerevoked = 0;
        foreach ($this->list_work($last) as $course) {
            $timerevoked = max($timerevoked, $course->find_revocation($before->since, $last->timecompleted));
        }
        $iscorrected = $timerevoked >= intdiv($last->noticedms, 1000) || $this->has_edited_course($last);
        if (!$iscorrected || $this->is_supported($last, $before)) {
            return false;
        }
        return $DB->transaction(function () use ($DB, $row, $last) {
            $key = ['userid' => $last->userid, 'certifid' => $last->certifid, 'timecompleted' => $last->timecompleted];
            return withdrawal::delete($row, $last) && $DB->set_field(days::TABLE, 'basis', self::REVOKED, $key);
        });
    }

    /**
     * Returns whether someone has re-dated or deleted the course completion that gave this day, in the completion editor.
     * A course that was reset, deleted or taken out of the certification corrects nothing.
     */
    private function has_edited_course(\stdClass $day): bool {
        global $DB;
        $courseids = [];
        foreach ($this->paths[$day->certifid] ?? [] as $path) {
            $courseids = array_merge($courseids, $path->list_courses());
        }
        $mentions = 'userid = ? AND courseid = ? AND timemodified >= ? AND ' . $DB->sql_like('description', '?');
        foreach (array_unique($courseids) as $courseid) {
            $work = $this->work[$day->userid][$courseid] ?? new course_work();
            $edit = [$day->userid, $courseid, intdiv($day->noticedms, 1000), self::EDITED];
            $original = [$day->userid, $courseid, 0, "%Time completed: %($day->timecompleted)</li>%"];
            $hasmoved = !$work->has_completion_on($day->timecompleted);
            $wasedited = $hasmoved && $DB->record_exists_select('course_completion_log', $mentions, $edit);
            if ($wasedited && $DB->record_exists_select('course_completion_log', $mentions, $original)) {
                return true;
            }
        }
        return false;
    }

    private function is_supported(\stdClass $day, renewal_rule $before): bool {
        $basis = $this->find($day, $before);
        return $basis && $basis->is_on_day_of($day->timecompleted);
    }

    private function find(\stdClass $key, renewal_rule $rule): ?basis {
        return $rule->find($this->paths[$key->certifid] ?? [], $this->list_work($key));
    }

    private function list_work(\stdClass $day): array {
        $work = [];
        foreach ($this->paths[$day->certifid] ?? [] as $path) {
            $work += array_intersect_key($this->work[$day->userid] ?? [], array_flip($path->list_courses()));
        }
        return $work;
    }

    private function list_current(int $userid): array {
        return array_filter(array_map(function (course_work $course) {
            return $course->current;
        }, $this->work[$userid] ?? []));
    }

    private function build_row(\stdClass $day, int $time): ?\stdClass {
        $program = $this->programs[$day->certifid] ?? null;
        $user = (object) ['id' => $day->userid];
        return $program ? (object) ['user' => $user, 'program' => $program, 'time' => $time, 'day' => clock::day($time)] : null;
    }

    /**
     * Returns whether this class wrote a day.
     */
    public static function is_renewal(\stdClass $day): bool {
        return $day->origin === 'lms' && $day->priorstate;
    }

    /**
     * Returns whether the certification has had this day before. Someone then removed or re-dated it, and that stands.
     */
    private static function was_entered(\stdClass $row, array $days): bool {
        global $DB;
        foreach ($days as $day) {
            if (clock::day($day->timecompleted) === $row->day) {
                return $day->basis !== self::REVOKED;
            }
        }
        $where = 'userid = ? AND programid = ? AND ' . $DB->sql_like('description', '?');
        $pattern = "%Completion date: %($row->time)</li>%";
        return $DB->record_exists_select('prog_completion_log', $where, [$row->user->id, $row->program->id, $pattern]);
    }

    /**
     * Stores the completion with its day, whose basis nothing else would show, and returns that day.
     */
    private static function write(\stdClass $row, record $record, \stdClass $decision, basis $basis): \stdClass {
        global $DB;
        $key = ['userid' => $row->user->id, 'certifid' => $row->program->certifid, 'timecompleted' => $row->time];
        $day = (object) ($key + [
            'timeexpires' => $decision->completion->baselinetimeexpires, 'currentid' => $record->current->id ?? 0,
            'priorstate' => $record->get_state(), 'priortimedue' => $record->progress->timedue ?? 0,
            'noticedms' => clock::milliseconds(), 'basis' => $basis->name,
        ] + days::DEFAULTS);
        $DB->transaction(function () use ($DB, $row, $record, $decision, $key, $day) {
            $writer = new record_writer();
            $writer->write($row, $record, $decision);
            $writer->flush();
            $where = 'userid = :userid AND certifid = :certifid AND basis = :basis AND timecompleted BETWEEN :first AND :last';
            $period = ['first' => clock::midnight($row->day), 'last' => renewal_rule::end_day($row->time) - 1];
            $DB->delete_records_select(days::TABLE, $where, $key + $period + ['basis' => self::REVOKED]);
            $DB->insert_record(days::TABLE, $day);
        });
        return $day;
    }
}
