<?php
// Part of ESR Bridge for Totara, free software under the GNU GPL, version 3 or later. See the file LICENSE.

namespace local_esrbridge;

defined('MOODLE_INTERNAL') || die();

/**
 * Reads the training that one user has had from ESR. It writes nothing and takes no lock.
 */
final class training {
    /** @var int */
    private $userid;

    public function __construct(int $userid) {
        $this->userid = $userid;
    }

    /**
     * Returns whether the current user may see it. That is whoever may see the user's Record of Learning.
     */
    public function is_visible(): bool {
        global $USER;
        $context = \context_user::instance($this->userid, IGNORE_MISSING);
        if (!isloggedin() || isguestuser() || !$context || $context->is_user_access_prevented()) {
            return false;
        }
        return $USER->id == $this->userid
            || \totara_job\job_assignment::is_managing($USER->id, $this->userid)
            || has_capability('totara/plan:accessanyplan', \context_system::instance())
            || has_capability('totara/core:viewrecordoflearning', $context);
    }

    /**
     * Returns whether the bridge has recorded anything for the user.
     */
    public function exists(): bool {
        global $DB;
        $key = ['userid' => $this->userid];
        return $DB->record_exists(days::TABLE, $key + ['origin' => 'bridge'])
            || $DB->record_exists(evidence::TABLE, $key)
            || $DB->record_exists(reasons::TABLE, $key);
    }

    public function get_url(): \moodle_url {
        return new \moodle_url('/local/esrbridge/training.php', ['userid' => $this->userid]);
    }

    /**
     * Returns the completions of certifications, the newest first.
     *
     * @return training_item[]
     */
    public function list_completions(): array {
        return $this->select_completions('1 = 1', []);
    }

    /**
     * Returns, for each certification that the user must do sooner because of it, the last completion that was withdrawn.
     *
     * @return training_item[] by program id
     */
    public function list_losses(): array {
        $where = 'd.state = :withdrawn AND d.timeexpires > :now AND ' . catalogue::shown_program_condition() . '
            AND EXISTS (SELECT 1 FROM {certif_completion} c
                         WHERE c.userid = d.userid AND c.certifid = d.certifid AND COALESCE(c.timecompleted, 0) < d.timecompleted
                               AND (COALESCE(c.timecompleted, 0) = 0 OR c.renewalstatus = :due))';
        $losses = $this->select_completions($where, ['withdrawn' => days::WITHDRAWN, 'now' => time(), 'due' => days::RENEWAL_DUE]);
        return array_column(array_reverse($losses), null, 'programid');
    }

    /**
     * Returns the evidence, including what ESR has ended or removed, the newest first.
     *
     * Training that ESR has entered again has a new reference, so a withdrawal is hidden by anything later of its name and day.
     *
     * @return training_item[]
     */
    public function list_evidence(): array {
        global $DB;
        $items = [];
        $listed = [];
        foreach (evidence::load_items([$this->userid])[$this->userid] ?? [] as [$stored]) {
            $name = evidence_name::parse($stored->shortname);
            $items[] = $item = new training_item();
            $item->name = $name->title;
            $item->timecompleted = $stored->timecompleted;
            $item->timeexpires = clock::midnight($name->expires);
            $listed[$item->name][clock::day($item->timecompleted)] = true;
        }
        foreach ($DB->get_records(reasons::TABLE, ['userid' => $this->userid, 'certifid' => 0], 'id DESC') as $row) {
            $day = clock::day((int) $row->timecompleted);
            if (isset($listed[$row->name][$day])) {
                continue;
            }
            $listed[$row->name][$day] = true;
            $items[] = $item = new training_item();
            $item->name = (string) $row->name;
            $item->timecompleted = (int) $row->timecompleted;
            $item->timewithdrawn = (int) $row->timecreated;
            $item->reason = $row->reason;
        }
        usort($items, function (training_item $first, training_item $second) {
            return $second->timecompleted <=> $first->timecompleted;
        });
        return $items;
    }

    /**
     * @return training_item[]
     */
    private function select_completions(string $where, array $params): array {
        global $DB;
        $sql = "SELECT d.*, p.id AS programid, p.fullname
                  FROM {local_esrbridge_day} d
                  JOIN {prog} p ON p.certifid = d.certifid
                 WHERE d.userid = :userid AND d.origin = 'bridge' AND $where AND " . tenant::program_condition('p.id') . '
              ORDER BY d.timecompleted DESC, p.fullname';
        $days = $DB->get_records_sql($sql, $params + ['userid' => $this->userid]);
        if (!$days) {
            return [];
        }
        $reasons = [];
        foreach ($DB->get_records(reasons::TABLE, ['userid' => $this->userid]) as $row) {
            $reasons[$row->certifid][clock::day($row->timecompleted)] = $row->reason;
        }
        $purges = purges::load_times([$this->userid])[$this->userid] ?? [];
        $items = [];
        foreach ($days as $day) {
            $timenoticed = intdiv($day->noticedms, 1000);
            if ($timenoticed <= ($purges[$day->certifid] ?? 0)) {
                continue;
            }
            $items[] = $item = new training_item();
            $item->name = certifications::to_plain_text((string) $day->fullname);
            $item->programid = (int) $day->programid;
            $item->timecompleted = (int) $day->timecompleted;
            $item->timeexpires = (int) $day->timeexpires;
            $item->isremoved = $day->state === days::REMOVED;
            $item->timewithdrawn = $day->state === days::WITHDRAWN ? $timenoticed : 0;
            $item->reason = $reasons[$day->certifid][clock::day($day->timecompleted)] ?? '';
        }
        return $items;
    }
}
