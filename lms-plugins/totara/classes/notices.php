<?php
// Part of ESR Bridge for Totara, free software under the GNU GPL, version 3 or later. See the file LICENSE.

namespace local_esrbridge;

defined('MOODLE_INTERNAL') || die();

/**
 * Adds the plugin's notices and links to Totara's own pages. An error page has its page's URL too, so each checks access.
 */
final class notices {
    /** Whoever has one of these in a certification can rename it, change its periods or delete it. */
    private const EDITING_CAPABILITIES = [
        'totara/program:configuredetails',
        'totara/program:deleteprogram',
        'totara/certification:configurecertification',
    ];

    /**
     * Adds whatever belongs on the current page.
     */
    public static function add_to_page(\moodle_page $page): void {
        global $CFG, $USER;
        $path = substr($page->url->out_omit_querystring(), strlen($CFG->wwwroot));
        $id = (int) $page->url->get_param('id');
        $training = new training((int) ($page->url->get_param('userid') ?: $USER->id));
        switch ($path) {
            case '/totara/program/edit.php':
            case '/totara/program/edit_assignments.php':
            case '/totara/program/delete.php':
            case '/totara/certification/edit_certification.php':
                self::add_mappings($id);
                break;
            case '/course/view.php':
            case '/course/edit.php':
                self::add_course_questions($id);
                break;
            case '/totara/program/required.php':
            case '/totara/program/view.php':
                self::add_losses($training, $id);
                break;
            case '/': // The front page can have the block Current Learning too.
            case '/totara/dashboard/index.php':
                self::add_losses(new training((int) $USER->id), 0);
                break;
            case '/totara/plan/record/certifications.php':
                self::add_losses($training, 0);
                self::add_button($page, $training);
                break;
            case '/totara/plan/record/courses.php':
            case '/totara/plan/record/evidence/index.php':
                self::add_button($page, $training);
                break;
        }
    }

    private static function add_mappings(int $programid): void {
        $text = mapping_text::describe_certification($programid);
        $questions = mapping_text::describe_questions('programme', $programid);
        $context = $text || $questions ? \context_program::instance($programid, IGNORE_MISSING) : null;
        if (!$context || !has_any_capability(self::EDITING_CAPABILITIES, $context)) {
            return;
        }
        if ($questions) {
            \core\notification::warning($questions);
        }
        if (!$text) {
            return;
        }
        if (has_capability(mappings::CAPABILITY, \context_system::instance())) {
            $url = new \moodle_url('/local/esrbridge/index.php');
            $text .= ' ' . \html_writer::link($url, get_string('allmappings', 'local_esrbridge'));
        }
        \core\notification::info($text);
    }

    private static function add_course_questions(int $courseid): void {
        $questions = mapping_text::describe_questions('course', $courseid);
        $context = $questions ? \context_course::instance($courseid, IGNORE_MISSING) : null;
        if ($context && has_capability('moodle/course:update', $context)) {
            \core\notification::warning($questions);
        }
    }

    /**
     * Explains why certifications, or the one of a program, are due sooner than the learner expects.
     */
    private static function add_losses(training $training, int $programid): void {
        $losses = $training->list_losses();
        $losses = $programid ? array_intersect_key($losses, [$programid => true]) : $losses;
        if (!$losses || !$training->is_visible()) {
            return;
        }
        $lines = [];
        foreach ($losses as $item) {
            $values = ['name' => s($item->name), 'day' => clock::display($item->timecompleted)];
            $lines[] = get_string('loss', 'local_esrbridge', $values) . ' ' . s($item->describe());
        }
        $lines[] = \html_writer::link($training->get_url(), get_string('training', 'local_esrbridge'));
        \core\notification::warning(implode(\html_writer::empty_tag('br'), $lines));
    }

    private static function add_button(\moodle_page $page, training $training): void {
        if ($training->exists() && $training->is_visible()) {
            $label = get_string('training', 'local_esrbridge');
            $page->set_button($page->button . \html_writer::link($training->get_url(), $label, ['class' => 'btn btn-default']));
        }
    }
}
