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
 * Keeps a copy of archived work's files in the system context, because Moodle deletes an activity's files with it.
 *
 * A copy has the component, area and item of its original, so work::list_files() finds both. It takes no disk space.
 *
 * @package    local_esrbridge
 * @copyright  2026 ESR Bridge contributors
 * @license    https://www.gnu.org/copyleft/gpl.html GNU GPL v3 or later
 */
final class archived_files {
    /**
     * Copies the files of content that is being archived.
     *
     * @param array $content
     */
    public static function keep(array $content): void {
        foreach (work::list_files($content) as $file) {
            self::copy($file, SYSCONTEXTID);
        }
    }

    /**
     * Returns the copies of content's files.
     *
     * @param array $content
     * @return \stored_file[]
     */
    public static function list_copies(array $content): array {
        return array_filter([...work::list_files($content)], fn($file) => $file->get_contextid() == SYSCONTEXTID);
    }

    /**
     * Moves the copies to the activities of content that is being put back.
     *
     * @param array $content
     */
    public static function put_back(array $content): void {
        foreach ($content as $part => $tables) {
            foreach (self::list_copies([$tables]) as $file) {
                self::copy($file, self::get_context($part)->id);
                $file->delete();
            }
        }
    }

    /**
     * Returns the context of an activity's or a grade item's part.
     *
     * @param string $part
     * @return \context
     */
    private static function get_context(string $part): \context {
        if (str_starts_with($part, 'cm')) {
            return \context_module::instance(substr($part, strlen('cm')));
        }
        return \grade_item::fetch(['id' => substr($part, strlen('item'))])->get_context();
    }

    /**
     * Copies a file to a context, unless it is there. Moodle creates its folders.
     *
     * @param \stored_file $file
     * @param int $contextid
     */
    private static function copy(\stored_file $file, int $contextid): void {
        $storage = get_file_storage();
        $place = [$file->get_component(), $file->get_filearea(), $file->get_itemid(), $file->get_filepath(), $file->get_filename()];
        if (!$file->is_directory() && !$storage->file_exists($contextid, ...$place)) {
            $storage->create_file_from_storedfile(['contextid' => $contextid], $file);
        }
    }
}
