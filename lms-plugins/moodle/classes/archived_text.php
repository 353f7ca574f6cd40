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
 * One piece of archived work or feedback that its learner may read: a text, files, or a text with its pictures.
 *
 * @package    local_esrbridge
 * @copyright  2026 ESR Bridge contributors
 * @license    https://www.gnu.org/copyleft/gpl.html GNU GPL v3 or later
 */
final class archived_text {
    /**
     * Creates the piece.
     *
     * @param string $label
     * @param string $text
     * @param int $format
     * @param array $area
     */
    public function __construct(
        /** @var string What it is, as plain text. */
        public readonly string $label,
        /** @var string The text as it was stored, which has not been cleaned. */
        public readonly string $text = '',
        /** @var int The text's format. */
        public readonly int $format = FORMAT_HTML,
        /** @var array The component, area and item id of its files, if it can have any. */
        private readonly array $area = []
    ) {
    }

    /**
     * Returns the archive's copies of its files.
     *
     * @return \stored_file[] by their path in an address
     */
    public function list_files(): array {
        $copies = $this->area ? get_file_storage()->get_area_files(SYSCONTEXTID, ...$this->area, includedirs: false) : [];
        $files = [];
        foreach ($copies as $file) {
            $files[$this->get_folder() . $file->get_filepath() . $file->get_filename()] = $file;
        }
        return $files;
    }

    /**
     * Returns the start of its files' paths.
     *
     * @return string
     */
    public function get_folder(): string {
        return '/' . implode('/', $this->area);
    }

    /**
     * Returns whether there is nothing to read.
     *
     * @return bool
     */
    public function is_empty(): bool {
        return trim($this->text) === '' && !$this->list_files();
    }
}
