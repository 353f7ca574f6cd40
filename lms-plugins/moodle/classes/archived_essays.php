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

use mod_quiz\question\display_options;

/**
 * Reads the essays in a learner's archived quiz attempts, as far as the quiz lets them review an attempt.
 * Other questions are left out, because their answers would give away the test that the learner is about to take again.
 *
 * @package    local_esrbridge
 * @copyright  2026 ESR Bridge contributors
 * @license    https://www.gnu.org/copyleft/gpl.html GNU GPL v3 or later
 */
final class archived_essays {
    /**
     * Returns each essay's question, answer and comment, oldest first.
     *
     * @param \cm_info $activity
     * @param array $attempts the archived rows of quiz_attempts
     * @return archived_text[]
     */
    public static function list_texts(\cm_info $activity, array $attempts): array {
        global $CFG, $DB;
        require_once($CFG->dirroot . '/mod/quiz/locallib.php');
        if (!$attempts || !has_capability('mod/quiz:reviewmyattempts', $activity->context)) {
            return [];
        }
        $quiz = $DB->get_record('quiz', ['id' => $activity->instance], '*', MUST_EXIST);
        ksort($attempts);
        $texts = [];
        foreach ($attempts as $attempt) {
            $options = display_options::make_from_quiz($quiz, quiz_attempt_state($quiz, (object) $attempt));
            $key = ['questionusageid' => $attempt['uniqueid'], 'behaviour' => 'manualgraded'];
            $slots = $options->attempt ? $DB->get_records_menu('question_attempts', $key, 'slot', 'id, slot') : [];
            $usage = $slots ? \question_engine::load_questions_usage_by_activity($attempt['uniqueid']) : null;
            foreach ($slots as $slot) {
                array_push($texts, ...self::read_essay($usage->get_question_attempt($slot), (bool) $options->manualcomment));
            }
        }
        return $texts;
    }

    /**
     * Returns one essay's texts.
     *
     * @param \question_attempt $essay
     * @param bool $showscomment
     * @return archived_text[]
     */
    private static function read_essay(\question_attempt $essay, bool $showscomment): array {
        $label = fn($kind, $day = null) => get_string("archive:$kind", 'local_esrbridge', $day);
        $texts = [new archived_text($label('question'), (string) $essay->get_question_summary(), FORMAT_PLAIN)];
        $step = $essay->get_last_step_with_qt_var('answer');
        if ($step->has_qt_var('answer')) {
            $format = $step->get_qt_var('answerformat') ?? FORMAT_PLAIN;
            $area = ['question', 'response_answer', $step->get_id()];
            // Moodle appends a hash of an answer's pictures as a comment.
            $answer = preg_replace('/<!-- File hash: \w+ -->/', '', (string) $step->get_qt_var('answer'));
            $texts[] = new archived_text($label('text', clock::display($step->get_timecreated())), $answer, $format, $area);
        }
        $step = $essay->get_last_step_with_qt_var('attachments');
        if ($step->has_qt_var('attachments')) {
            $area = ['question', 'response_attachments', $step->get_id()];
            $texts[] = new archived_text($label('files', clock::display($step->get_timecreated())), area: $area);
        }
        [$comment, $format, $step] = $essay->get_manual_comment();
        if ($showscomment && $step) {
            $area = ['question', 'response_bf_comment', $step->get_id()];
            $texts[] = new archived_text($label('feedback'), (string) $comment, $format ?? FORMAT_HTML, $area);
        }
        return $texts;
    }
}
