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
 * Reads a learner's archived submissions to an assignment, and as much of their marking as the assignment would show them.
 *
 * @package    local_esrbridge
 * @copyright  2026 ESR Bridge contributors
 * @license    https://www.gnu.org/copyleft/gpl.html GNU GPL v3 or later
 */
final class archived_assignment {
    /** @var \assign The assignment as it is now. */
    private \assign $assignment;

    /**
     * Creates the reader.
     *
     * @param \cm_info $activity
     * @param array $tables
     * @param \grade_grade|null $grade
     */
    public function __construct(
        /** @var \cm_info The activity. */
        private readonly \cm_info $activity,
        /** @var array Its archived rows, by table and id. */
        private readonly array $tables,
        /** @var \grade_grade|null The learner's grade of that time, if the assignment has grades. */
        private readonly ?\grade_grade $grade
    ) {
        global $CFG;
        require_once($CFG->dirroot . '/mod/assign/locallib.php');
        $this->assignment = new \assign($activity->context, $activity, $activity->get_course());
    }

    /**
     * Returns each attempt's work and then its feedback, oldest first.
     *
     * @return archived_text[]
     */
    public function list_texts(): array {
        $submissions = array_column($this->tables['assign_submission'] ?? [], null, 'attemptnumber');
        $markings = $this->shows_feedback() ? array_column($this->tables['assign_grades'] ?? [], null, 'attemptnumber') : [];
        $numbers = array_keys($submissions + $markings);
        sort($numbers);
        $texts = [];
        foreach ($numbers as $number) {
            if (isset($submissions[$number])) {
                array_push($texts, ...$this->read_submission($submissions[$number]));
            }
            if (isset($markings[$number])) {
                array_push($texts, ...$this->read_marking($markings[$number]['id']));
            }
        }
        return $texts;
    }

    /**
     * Returns whether the marking had been released, and its grade is not hidden.
     *
     * @return bool
     */
    private function shows_feedback(): bool {
        $states = array_column($this->tables['assign_user_flags'] ?? [], 'workflowstate');
        $isreleased = !$this->assignment->get_instance()->markingworkflow
            || in_array(ASSIGN_MARKING_WORKFLOW_STATE_RELEASED, $states, true);
        return $isreleased && !$this->grade?->is_hidden();
    }

    /**
     * Returns a submission's text and files, and the comments on it.
     *
     * @param array $submission
     * @return archived_text[]
     */
    private function read_submission(array $submission): array {
        global $CFG;
        $id = $submission['id'];
        $day = clock::display($submission['timemodified']);
        $texts = [];
        foreach ($this->select('assignsubmission_onlinetext', 'submission', $id) as $row) {
            $area = ['assignsubmission_onlinetext', 'submissions_onlinetext', $id];
            $texts[] = new archived_text(self::get_label('text', $day), (string) $row['onlinetext'], $row['onlineformat'], $area);
        }
        $texts[] = new archived_text(self::get_label('files', $day), area: ['assignsubmission_file', 'submission_files', $id]);
        $content = ["cm{$this->activity->id}" => ['assign_submission' => [$id => $submission]]];
        $showscomments = $CFG->usecomments && has_capability('moodle/comment:view', $this->activity->context);
        foreach ($showscomments ? privacy\remarks::read_comments($content)['comments'] ?? [] : [] as $comment) {
            $label = self::get_label('remark', clock::display($comment->timecreated));
            $texts[] = new archived_text($label, $comment->content, FORMAT_MOODLE);
        }
        return $texts;
    }

    /**
     * Returns a marking's rubric, comments and files.
     *
     * @param int $id
     * @return archived_text[]
     */
    private function read_marking(int $id): array {
        $texts = [new archived_text(self::get_label('rubric'), $this->render_rubric($id))];
        foreach ($this->is_enabled('comments') ? $this->select('assignfeedback_comments', 'grade', $id) : [] as $row) {
            // With several markers, each one's own comment has a mark, and only the overall one is for the learner.
            if (empty($row['mark'])) {
                $area = ['assignfeedback_comments', 'feedback', $id];
                $comment = (string) $row['commenttext'];
                $texts[] = new archived_text(self::get_label('feedback'), $comment, $row['commentformat'], $area);
            }
        }
        foreach (['file' => 'feedback_files', 'editpdf' => 'download'] as $type => $area) {
            if ($this->is_enabled($type)) {
                $texts[] = new archived_text(self::get_label('feedbackfiles'), area: ["assignfeedback_$type", $area, $id]);
            }
        }
        return $texts;
    }

    /**
     * Returns a marking's rubric or marking guide as the assignment shows it to a learner, or nothing.
     *
     * @param int $id
     * @return string
     */
    private function render_rubric(int $id): string {
        global $CFG, $PAGE;
        require_once($CFG->dirroot . '/grade/grading/lib.php');
        $controller = get_grading_manager($this->activity->context, 'mod_assign', 'submissions')->get_active_controller();
        if (!$controller || $this->grade?->finalgrade === null) {
            return '';
        }
        return $controller->render_grade($PAGE, $id, $this->grade->load_grade_item(), '', false);
    }

    /**
     * Returns whether the assignment shows a kind of feedback.
     *
     * @param string $type
     * @return bool
     */
    private function is_enabled(string $type): bool {
        $plugin = $this->assignment->get_feedback_plugin_by_type($type);
        return $plugin && $plugin->is_visible() && $plugin->is_enabled();
    }

    /**
     * Returns a table's archived rows that refer to a submission or a marking.
     *
     * @param string $table
     * @param string $column
     * @param int $id
     * @return array
     */
    private function select(string $table, string $column, int $id): array {
        return array_filter($this->tables[$table] ?? [], fn($row) => $row[$column] == $id);
    }

    /**
     * Returns the label of a kind of text.
     *
     * @param string $kind
     * @param string|null $day
     * @return string
     */
    private static function get_label(string $kind, ?string $day = null): string {
        return get_string("archive:$kind", 'local_esrbridge', $day);
    }
}
