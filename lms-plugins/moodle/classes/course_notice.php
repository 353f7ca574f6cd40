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
 * Tells a learner how long their training is valid, why their work has not renewed it, and what to do.
 * Everyone loads it with each course page, so it reads what the last comparison stored, unless the learner is at work.
 *
 * @package    local_esrbridge
 * @copyright  2026 ESR Bridge contributors
 * @license    https://www.gnu.org/copyleft/gpl.html GNU GPL v3 or later
 */
final class course_notice {
    /** @var renewal_progress What the renewal still needs. */
    private renewal_progress $progress;

    /** @var int From when work renews the training, or 0 for never. */
    private int $timeopening;

    /**
     * Creates the notice.
     *
     * @param ledger $ledger
     * @param bool $isstale
     * @param array $lateparts
     */
    private function __construct(
        /** @var ledger The learner's stored ledger. */
        private readonly ledger $ledger,
        /** @var bool Whether their latest work has yet to be compared. */
        private readonly bool $isstale = false,
        /** @var string[] The parts whose result is on its way. */
        private readonly array $lateparts = []
    ) {
        $this->progress = renewal_progress::read($ledger->get_leading());
        $this->timeopening = (new renewal_rule($ledger, $ledger->criteria))->get_opening_time();
    }

    /**
     * Returns a learner's notice, or null if they have no training in the course that can end.
     *
     * @param int $userid
     * @param int $courseid
     * @return self|null
     */
    public static function load(int $userid, int $courseid): ?self {
        $notice = self::load_stored($userid, $courseid);
        // Training from ESR is renewed by meeting the criteria at any time.
        if (!$notice || (!$notice->is_open() && $notice->ledger->has_own_work())) {
            return $notice;
        }
        if (!work_checks::may_have_missed_work($notice->ledger)) {
            return new self($notice->ledger, work_checks::is_queued($userid));
        }
        if (!work_checks::run_or_queue($userid)) {
            return new self($notice->ledger, isstale: true);
        }
        $notice = self::load_stored($userid, $courseid);
        return $notice ? new self($notice->ledger, lateparts: late_results::list_parts($notice->ledger)) : null;
    }

    /**
     * Returns the notice as the last comparison left it, if there is one.
     *
     * @param int $userid
     * @param int $courseid
     * @return self|null
     */
    private static function load_stored(int $userid, int $courseid): ?self {
        $ledger = ledger::load($userid, $courseid);
        $record = $ledger->get_leading();
        return $record && ($record->origin === 'bridge' || $record->timeexpires || $record->timecleared) ? new self($ledger) : null;
    }

    /**
     * Returns whether all is well, so that the notice is no warning.
     *
     * @return bool
     */
    public function is_reassuring(): bool {
        return !$this->needs_retake() && !$this->ledger->get_uncounted();
    }

    /**
     * Returns the notice as HTML.
     *
     * @return string
     */
    public function render(): string {
        $leading = $this->ledger->get_leading();
        $link = \html_writer::link(new \moodle_url('/local/esrbridge/index.php'), self::get_text('mytraining'));
        $doubt = $leading->basis === basis::UNKNOWN ? self::get_text('unexplained') : '';
        $status = [training_page::describe($leading), $doubt, $link];
        $texts = array_map(fn($sentences) => implode(' ', array_filter($sentences)), [$status, ...$this->list_advice()]);
        return implode("\n", array_map(fn($text) => \html_writer::div($text, 'my-1'), array_filter($texts)));
    }

    /**
     * Returns whether it is time to take the course again.
     *
     * @return bool
     */
    private function needs_retake(): bool {
        return !$this->ledger->choose_valid();
    }

    /**
     * Returns whether work would renew the training now.
     *
     * @return bool
     */
    private function is_open(): bool {
        return (new renewal_rule($this->ledger, $this->ledger->criteria))->is_open();
    }

    /**
     * Returns the paragraphs that say what to do, each a list of sentences. Only one explains where the renewal stands.
     *
     * @return string[][]
     */
    private function list_advice(): array {
        $practice = $this->progress->haspractice ? self::get_text('practice', clock::display($this->timeopening)) : '';
        if (!$this->is_open()) {
            return [[$practice]];
        }
        if ($this->isstale) {
            return [[self::get_text('checking')]];
        }
        if (!due_courses::includes($this->ledger)) {
            return [[self::get_text('notdue')]];
        }
        if (renewal_obstacles::was_blocked($this->ledger->course->id)) {
            return [[$this->explain_uncounted()], [self::get_text('obstacle')]];
        }
        $unmarked = $this->list_unmarked_parts();
        $todo = array_diff($this->progress->missing, $unmarked, $this->lateparts);
        if ($unmarked || $this->lateparts) {
            $waiting = [$this->explain_wait('awaitsmark', $unmarked), $this->explain_wait('awaitsresult', $this->lateparts)];
            return [$waiting, $this->explain_todo($todo), [$todo || $this->lateparts ? $this->explain_start() : '']];
        }
        if ($this->ledger->get_uncounted()) {
            return [[$this->explain_uncounted()], [$this->explain_start()]];
        }
        $start = $this->explain_start();
        return [[$this->explain_uncounted()], [$this->ask_for_retake(), $practice, ...$this->explain_todo($todo)], [$start]];
    }

    /**
     * Says what parts are waiting for, if there are any.
     *
     * @param string $string
     * @param array $parts
     * @return string
     */
    private function explain_wait(string $string, array $parts): string {
        return $parts ? self::get_text($string, implode('; ', $this->name_parts($parts))) : '';
    }

    /**
     * Says that it is time to renew, if it is.
     *
     * @return string
     */
    private function ask_for_retake(): string {
        if (!$this->needs_retake()) {
            return '';
        }
        $awaitsreset = $this->ledger->get_current() && $this->ledger->has_own_work();
        return self::get_text($awaitsreset ? 'askforreset' : 'takeagain');
    }

    /**
     * Says why work that may have been training has not counted.
     *
     * @return string
     */
    private function explain_uncounted(): string {
        if ($work = $this->ledger->get_uncounted()) {
            return self::get_text('uncounted:' . basis::get_uncounted($work->basis), clock::display($work->time));
        }
        $timedecided = $this->ledger->get_own()->timedecided ?? 0;
        $wasdismissed = $timedecided > $this->ledger->get_newest()->timecompleted;
        return $wasdismissed ? self::get_text('uncounted:dismissed', clock::display($timedecided)) : '';
    }

    /**
     * Says what is still to do.
     *
     * @param array $parts
     * @return string[]
     */
    private function explain_todo(array $parts): array {
        $timelooks = $this->ledger->get_rules()->get_reset_time($this->ledger->get_leading());
        if ($this->progress->needsonlylooks && $timelooks > time() && !$this->ledger->get_own()?->timecleared) {
            return [self::get_text('earlylook', clock::display($timelooks))];
        }
        $names = $this->name_parts($parts);
        $tried = array_intersect_key($names, array_flip($this->progress->tried));
        return [
            $names ? self::get_text('stilltodo', implode('; ', $names)) : '',
            $tried ? self::get_text('notpassed', implode('; ', $tried)) : '',
            $this->progress->lacksassessment ? self::get_text('nopass') : '',
        ];
    }

    /**
     * Offers to archive the old work, or to undo that.
     *
     * @return string
     */
    private function explain_start(): string {
        $url = new \moodle_url('/local/esrbridge/renew.php', ['id' => $this->ledger->course->id]);
        if ($start = early_renewal::find_start($this->ledger)) {
            $link = \html_writer::link(new \moodle_url($url, ['undo' => 1]), self::get_text('renewundo'));
            $started = self::get_text('renewstarted', clock::display($start->timecreated));
            return $this->progress->canundo ? "$started " . self::get_text('renewundooffer') . " $link" : $started;
        }
        if (!$this->progress->hasoldwork || !resets::are_allowed() || !early_renewal::is_open($this->ledger)) {
            return '';
        }
        $button = \html_writer::link($url, self::get_text('renewstart'), ['class' => 'btn btn-primary btn-sm text-white']);
        return self::get_text('renewoffer') . " $button";
    }

    /**
     * Returns the parts whose work the learner has handed in, and nobody has marked.
     *
     * @return string[]
     */
    private function list_unmarked_parts(): array {
        $activities = get_fast_modinfo($this->ledger->course->id)->get_cms();
        $ismarked = array_filter($activities, fn($activity) => in_array($activity->modname, attempts::MARKED_BY_HAND, true));
        return array_intersect($this->progress->unscored, array_map(fn($id) => "cm$id", array_keys($ismarked)));
    }

    /**
     * Returns the names of parts as HTML, without those that have been deleted since the last comparison.
     *
     * @param array $parts
     * @return string[] by part
     */
    private function name_parts(array $parts): array {
        global $DB;
        $courseid = $this->ledger->course->id;
        $options = ['context' => \context_course::instance($courseid)];
        $names = [];
        foreach (get_fast_modinfo($courseid)->get_cms() as $activity) {
            if (in_array("cm$activity->id", $parts)) {
                $names["cm$activity->id"] = format_string($activity->name, true, $options);
            }
        }
        foreach ($DB->get_records_list('grade_items', 'id', self::list_ids($parts, 'item'), '', 'id, itemname') as $item) {
            $names["item$item->id"] = format_string($item->itemname, true, $options);
        }
        foreach ($DB->get_records_list('course', 'id', self::list_ids($parts, condition::MODULE), '', 'id, fullname') as $module) {
            $url = new \moodle_url('/course/view.php', ['id' => $module->id]);
            $names[condition::MODULE . $module->id] = \html_writer::link($url, format_string($module->fullname, true, $options));
        }
        foreach (array_intersect([condition::ROLE, condition::SELF, condition::TOTAL], $parts) as $part) {
            $names[$part] = self::get_text("part$part");
        }
        if (isset($names[condition::SELF]) && $this->progress->lacksowntick) {
            // Moodle's own block has no link while the course is complete.
            $url = new \moodle_url('/course/togglecompletion.php', ['course' => $courseid]);
            $names[condition::SELF] = \html_writer::link($url, $names[condition::SELF]);
        }
        return $names;
    }

    /**
     * Returns the ids in the parts of one kind.
     *
     * @param array $parts
     * @param string $kind
     * @return int[]
     */
    private static function list_ids(array $parts, string $kind): array {
        return array_map(fn($part) => (int) substr($part, strlen($kind)), preg_grep("/^$kind\\d/", $parts));
    }

    /**
     * Returns one of the plugin's strings.
     *
     * @param string $name
     * @param string|null $value
     * @return string
     */
    private static function get_text(string $name, ?string $value = null): string {
        return get_string($name, 'local_esrbridge', $value);
    }
}
