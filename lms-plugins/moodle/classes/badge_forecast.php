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
 * Predicts the e-mails about the badges that Moodle's cron awards for training from ESR. It writes nothing.
 *
 * @package    local_esrbridge
 * @copyright  2026 ESR Bridge contributors
 * @license    https://www.gnu.org/copyleft/gpl.html GNU GPL v3 or later
 */
final class badge_forecast {
    /** @var \core_badges\badge[] The badges that cron awards, by id. */
    private array $badges = [];

    /** @var array True for each course, competency and badge that a user would gain, by user id, that word and its id. */
    private array $gains = [];

    /**
     * Loads the badges.
     */
    public function __construct() {
        global $CFG, $DB;
        require_once("$CFG->libdir/badgeslib.php");
        if (empty($CFG->enablebadges)) {
            return;
        }
        $sql = "SELECT b.id, b.type, c.visible, c.startdate
                  FROM {badge} b
             LEFT JOIN {course} c ON c.id = b.courseid
                 WHERE b.status IN (?, ?)";
        foreach ($DB->get_records_sql($sql, [BADGE_STATUS_ACTIVE, BADGE_STATUS_ACTIVE_LOCKED]) as $row) {
            $isopen = !empty($CFG->badges_allowcoursebadges) && $row->visible && $row->startdate < time();
            if ($row->type == BADGE_TYPE_SITE || $isopen) {
                $this->badges[$row->id] = new \core_badges\badge($row->id);
            }
        }
    }

    /**
     * Adds a ledger that has a new record, and returns the number of e-mails beyond those of the user's earlier ones.
     *
     * @param ledger $ledger its user's id is negative if they have no account yet
     * @return int
     */
    public function add_training(ledger $ledger): int {
        if (!$this->badges) {
            return 0;
        }
        $emails = 0;
        if ($ledger->choose_valid()) {
            $emails += $this->add_gain($ledger->userid, 'course', $ledger->course->id);
        }
        $competency = competencies::get_competency($ledger->course, false);
        if ($competency && !$ledger->get_rules()->has_expired($ledger->get_leading())) {
            $emails += $this->add_gain($ledger->userid, 'competency', $competency->get('id'));
        }
        return $emails;
    }

    /**
     * Notes what a user would gain, and returns the number of e-mails about the badges that it completes.
     *
     * @param int $userid
     * @param string $kind course, competency or badge, as the parameters of criteria name them
     * @param int $id
     * @return int
     */
    private function add_gain(int $userid, string $kind, int $id): int {
        $this->gains[$userid][$kind][$id] = true;
        $emails = 0;
        foreach ($this->badges as $badge) {
            $parts = array_merge(...array_filter(array_column($badge->criteria, 'params')));
            if (in_array($id, array_column($parts, $kind)) && $this->is_earned($badge, $userid)) {
                $emails += (int) self::is_emailed($userid, 'badgerecipientnotice');
                if ($badge->notification == BADGE_MESSAGE_ALWAYS) {
                    $emails += (int) self::is_emailed($badge->usercreated, 'badgecreatornotice');
                }
                $emails += $this->add_gain($userid, 'badge', $badge->id);
            }
        }
        return $emails;
    }

    /**
     * Returns whether a user would get a badge that they do not have.
     *
     * @param \core_badges\badge $badge
     * @param int $userid
     * @return bool
     */
    private function is_earned(\core_badges\badge $badge, int $userid): bool {
        if (isset($this->gains[$userid]['badge'][$badge->id]) || $badge->is_issued($userid)) {
            return false;
        }
        if ($badge->type == BADGE_TYPE_COURSE && !$this->is_participant($badge, $userid)) {
            return false;
        }
        $criteria = array_diff_key($badge->criteria, [BADGE_CRITERIA_TYPE_OVERALL => true]);
        $met = array_map(fn($criterion) => $this->is_met($badge, $criterion, $userid), $criteria);
        return self::aggregate($met, $badge->get_aggregation_method());
    }

    /**
     * Returns whether a user would have an active enrolment in a badge's course.
     *
     * @param \core_badges\badge $badge
     * @param int $userid
     * @return bool
     */
    private function is_participant(\core_badges\badge $badge, int $userid): bool {
        if ($userid > 0 && is_enrolled($badge->get_context(), $userid)) {
            return is_enrolled($badge->get_context(), $userid, 'moodle/badges:earnbadge', true);
        }
        return isset($this->gains[$userid]['course'][$badge->courseid]);
    }

    /**
     * Returns whether a user would meet a criterion. Moodle remembers one that they have met before.
     *
     * @param \core_badges\badge $badge
     * @param \award_criteria $criterion
     * @param int $userid
     * @return bool
     */
    private function is_met(\core_badges\badge $badge, \award_criteria $criterion, int $userid): bool {
        global $DB;
        if ($DB->record_exists('badge_criteria_met', ['critid' => $criterion->id, 'userid' => $userid])) {
            return true;
        }
        $met = array_map(fn($part) => $this->has_part($badge, $part, $userid), $criterion->params);
        return self::aggregate($met, $criterion->method);
    }

    /**
     * Returns whether a user would have one course, competency or badge of a criterion. Cron ignores a deadline.
     *
     * @param \core_badges\badge $badge
     * @param array $part
     * @param int $userid
     * @return bool
     */
    private function has_part(\core_badges\badge $badge, array $part, int $userid): bool {
        global $DB;
        $gains = $this->gains[$userid];
        if (isset($part['course'])) {
            $where = 'userid = ? AND course = ? AND timecompleted > 0';
            $iscomplete = isset($gains['course'][$part['course']])
                || $DB->record_exists_select('course_completions', $where, [$userid, $part['course']]);
            return $iscomplete && (empty($part['grade']) || self::read_grade($userid, $part['course']) >= $part['grade']);
        }
        // A course's badge needs a rating in that course, which the plugin does not give.
        if (isset($part['competency']) && $badge->type == BADGE_TYPE_SITE) {
            $rating = ['userid' => $userid, 'competencyid' => $part['competency'], 'proficiency' => 1];
            return isset($gains['competency'][$part['competency']]) || $DB->record_exists('competency_usercomp', $rating);
        }
        if (isset($part['badge'])) {
            $award = ['userid' => $userid, 'badgeid' => $part['badge']];
            return isset($gains['badge'][$part['badge']]) || $DB->record_exists('badge_issued', $award);
        }
        return false;
    }

    /**
     * Returns a user's total grade in a course. Moodle's own function may recalculate the gradebook.
     *
     * @param int $userid
     * @param int $courseid
     * @return float
     */
    private static function read_grade(int $userid, int $courseid): float {
        global $DB;
        $sql = "SELECT MAX(g.finalgrade)
                  FROM {grade_grades} g
                  JOIN {grade_items} i ON i.id = g.itemid AND i.itemtype = 'course'
                 WHERE g.userid = ? AND i.courseid = ?";
        return (float) $DB->get_field_sql($sql, [$userid, $courseid]);
    }

    /**
     * Returns whether all or any of some conditions are met.
     *
     * @param bool[] $met
     * @param int $method
     * @return bool
     */
    private static function aggregate(array $met, int $method): bool {
        return in_array(true, $met) && ($method == BADGE_CRITERIA_AGGREGATION_ANY || !in_array(false, $met));
    }

    /**
     * Returns whether a user gets a kind of notification by e-mail. Someone without an account has the site's defaults.
     *
     * @param int $userid
     * @param string $provider
     * @return bool
     */
    private static function is_emailed(int $userid, string $provider): bool {
        if (get_config('message', "moodle_{$provider}_disable") || !isset(get_message_processors(true)['email'])) {
            return false;
        }
        $preference = "message_provider_moodle_{$provider}_enabled";
        $channels = (string) get_config('message', $preference);
        if ($userid >= 0) {
            $user = \core_user::get_user($userid);
            if (!$user || !self::can_receive_email($user)) {
                return false;
            }
            if (!get_config('message', "email_provider_moodle_{$provider}_locked")) {
                $channels = $user->emailstop ? '' : get_user_preferences($preference, $channels, $user);
            }
        }
        return in_array('email', explode(',', $channels));
    }

    /**
     * Returns whether Moodle sends any e-mail to a user.
     *
     * @param \stdClass $user
     * @return bool
     */
    private static function can_receive_email(\stdClass $user): bool {
        $isactive = !$user->deleted && !$user->suspended && $user->auth !== 'nologin';
        return $isactive && validate_email($user->email) && !str_ends_with($user->email, '.invalid');
    }
}
