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
 * Shows the current user what they handed in and were told in one of their archives, and finds its files.
 * A file is served only if the page lists it, so there is one rule for both.
 *
 * @package    local_esrbridge
 * @copyright  2026 ESR Bridge contributors
 * @license    https://www.gnu.org/copyleft/gpl.html GNU GPL v3 or later
 */
final class archive_page {
    /** @var string The file area in the addresses of its files. Their item is the archive. */
    public const AREA = 'archive';

    /** @var array The archive's rows, by part, table and id. */
    private array $content;

    /** @var array Each with its name, its context and its texts. */
    private array $sections;

    /**
     * Reads an archive.
     *
     * @param \stdClass $reset
     */
    private function __construct(
        /** @var \stdClass The archive. */
        public readonly \stdClass $reset
    ) {
        global $CFG;
        require_once($CFG->libdir . '/gradelib.php');
        $this->content = resets::read_content($reset);
        $this->sections = array_filter([...$this->read_activities(), ...$this->read_items()], fn($section) => $section['texts']);
    }

    /**
     * Returns the page, unless the archive is someone else's, its course is closed to the user, or it has nothing to read.
     *
     * @param int $id
     * @return self|null
     */
    public static function load(int $id): ?self {
        global $DB, $USER;
        $reset = $DB->get_record(resets::TABLE, ['id' => $id, 'userid' => $USER->id, 'state' => resets::DONE]);
        if (!$reset || !can_access_course(get_course($reset->courseid), onlyactive: true)) {
            return null;
        }
        $page = new self($reset);
        return $page->sections ? $page : null;
    }

    /**
     * Returns the page's address.
     *
     * @return \moodle_url
     */
    public function get_url(): \moodle_url {
        return new \moodle_url('/local/esrbridge/archive.php', ['id' => $this->reset->id]);
    }

    /**
     * Returns the context for the template local_esrbridge/archive.
     *
     * @return array
     */
    public function export(): array {
        $sections = [];
        foreach ($this->sections as $section) {
            $texts = array_map(fn($text) => $this->export_text($text, $section['context']), $section['texts']);
            $sections[] = ['name' => $section['name'], 'texts' => $texts];
        }
        $work = new work($this->reset->userid, $this->reset->courseid);
        return [
            'archived' => clock::display($this->reset->timecreated),
            'lines' => $work->describe($this->content, false),
            'sections' => $sections,
        ];
    }

    /**
     * Returns a file of the page.
     *
     * @param string $path what follows the archive's id in its address
     * @return \stored_file|null
     */
    public function find_file(string $path): ?\stored_file {
        $texts = array_merge(...array_column($this->sections, 'texts'));
        return array_merge(...array_map(fn($text) => $text->list_files(), $texts))[$path] ?? null;
    }

    /**
     * Returns a section for each activity that is not hidden.
     * Restrictions of access are ignored, because archiving the work that met them may be all that has closed it.
     *
     * @return array
     */
    private function read_activities(): array {
        $sections = [];
        foreach (get_fast_modinfo($this->reset->courseid)->get_cms() as $activity) {
            $tables = $this->content["cm$activity->id"] ?? null;
            if (!$tables || !$activity->visible || $activity->deletioninprogress) {
                continue;
            }
            $key = ['courseid' => $activity->course, 'itemmodule' => $activity->modname, 'iteminstance' => $activity->instance];
            $grade = $this->find_grade(\grade_item::fetch($key + ['itemnumber' => 0]) ?: null);
            $texts = match ($activity->modname) {
                'assign' => (new archived_assignment($activity, $tables, $grade))->list_texts(),
                'quiz' => archived_essays::list_texts($activity, $tables['quiz_attempts'] ?? []),
                default => [],
            };
            // An assignment copies its comment to the gradebook.
            if ($grade && !in_array($grade->feedback, array_column($tables['assignfeedback_comments'] ?? [], 'commenttext'))) {
                array_push($texts, ...$this->read_feedback($grade));
            }
            $sections[] = self::create_section($activity->get_formatted_name(['escape' => false]), $activity->context, $texts);
        }
        return $sections;
    }

    /**
     * Returns a section for each grade that is entered by hand.
     *
     * @return array
     */
    private function read_items(): array {
        $sections = [];
        foreach (\grade_item::fetch_all(['courseid' => $this->reset->courseid, 'itemtype' => 'manual']) ?: [] as $item) {
            $texts = $this->read_feedback($this->find_grade($item));
            $sections[] = self::create_section($item->get_name(false, false), $item->get_context(), $texts);
        }
        return $sections;
    }

    /**
     * Returns the archived grade in an item, or else the present one, which says whether the learner's grades there are hidden.
     *
     * @param \grade_item|null $item
     * @return \grade_grade|null
     */
    private function find_grade(?\grade_item $item): ?\grade_grade {
        if (!$item) {
            return null;
        }
        $row = current($this->content["item$item->id"]['grade_grades'] ?? []);
        return $row ? new \grade_grade($row, false) : $item->get_grade($this->reset->userid, false);
    }

    /**
     * Returns the feedback in the gradebook, if its grade is in the archive and the gradebook would show it.
     *
     * @param \grade_grade $grade
     * @return archived_text[]
     */
    private function read_feedback(\grade_grade $grade): array {
        $isarchived = isset($this->content["item$grade->itemid"]['grade_grades'][$grade->id]);
        if (!$isarchived || $grade->is_hidden() || !get_course($this->reset->courseid)->showgrades) {
            return [];
        }
        $label = get_string('archive:feedback', 'local_esrbridge');
        return [new archived_text($label, (string) $grade->feedback, $grade->feedbackformat, ['grade', 'feedback', $grade->id])];
    }

    /**
     * Returns a section, without the texts that are empty.
     *
     * @param string $name as plain text
     * @param \context $context
     * @param archived_text[] $texts
     * @return array
     */
    private static function create_section(string $name, \context $context, array $texts): array {
        $filled = array_filter($texts, fn($text) => !$text->is_empty());
        return ['name' => $name, 'context' => $context, 'texts' => array_values($filled)];
    }

    /**
     * Returns a text as clean HTML, with links to its files.
     *
     * @param archived_text $text
     * @param \context $context
     * @return array
     */
    private function export_text(archived_text $text, \context $context): array {
        $files = [];
        foreach ($text->list_files() as $path => $file) {
            $files[] = ['name' => $file->get_filename(), 'url' => $this->get_file_url($path)];
        }
        $stored = str_replace('@@PLUGINFILE@@', $this->get_file_url($text->get_folder()), $text->text);
        return ['label' => $text->label, 'html' => format_text($stored, $text->format, ['context' => $context]), 'files' => $files];
    }

    /**
     * Returns the address of a file or a folder.
     *
     * @param string $path
     * @return string
     */
    private function get_file_url(string $path): string {
        $contextid = \context_user::instance($this->reset->userid)->id;
        return \moodle_url::make_pluginfile_url($contextid, 'local_esrbridge', self::AREA, $this->reset->id, $path, '')->out(false);
    }
}
