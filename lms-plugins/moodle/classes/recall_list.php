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
 * The list of a recall, as the bridge exports it.
 *
 * @package    local_esrbridge
 * @copyright  2026 ESR Bridge contributors
 * @license    https://www.gnu.org/copyleft/gpl.html GNU GPL v3 or later
 */
final class recall_list {
    /** @var string[] The headings that are needed. */
    private const HEADINGS = ['Person ID', 'Certification', 'Achieved on', 'Recall'];

    /**
     * Returns a file's rows by their number, or null if it is not such a list.
     *
     * @param string $path
     * @return array|null
     */
    public static function read_rows(string $path): ?array {
        if (!is_file($path) || !is_readable($path)) {
            return null;
        }
        $file = new \SplTempFileObject();
        $text = \core_text::trim_utf8_bom(file_get_contents($path));
        $file->fwrite(preg_replace('/\r\n?/', "\n", $text));
        $file->rewind();
        $headings = $file->fgetcsv(escape: '') ?: [];
        if (array_diff(self::HEADINGS, $headings)) {
            return null;
        }
        $rows = [];
        for ($number = 2; !$file->eof(); $number++) {
            $cells = $file->fgetcsv(escape: '') ?: [];
            if (!array_filter($cells)) {
                continue;
            }
            if (count($cells) !== count($headings)) {
                return null;
            }
            $rows[$number] = array_combine($headings, $cells);
            if (!clock::is_day($rows[$number]['Achieved on'])) {
                return null; // A spreadsheet has rewritten the dates.
            }
        }
        return $rows;
    }

    /**
     * Returns the record of an approved row, if nothing explains it. So a wrong list cannot remove proven training.
     *
     * @param string $vpd the trust's number
     * @param array $row
     * @return \stdClass|null
     */
    public static function find_record(string $vpd, array $row): ?\stdClass {
        global $DB;
        $key = "$vpd-{$row['Person ID']}";
        $user = people::by_key([$key])[$key] ?? null;
        $course = courses::by_idnumber()[$row['Certification']] ?? null;
        if (!$user || !$course || $row['Recall'] !== 'approved') {
            return null;
        }
        $unexplained = ['userid' => $user->id, 'courseid' => $course->id, 'basis' => basis::UNKNOWN];
        $ledger = new ledger($user->id, $course, $DB->get_records(ledger::TABLE, $unexplained));
        return $ledger->get_present()[$row['Achieved on']] ?? null;
    }
}
