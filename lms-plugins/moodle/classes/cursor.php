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
 * A position in the feed. It names the newest token, which a database restored from before a change does not have.
 *
 * @package    local_esrbridge
 * @copyright  2026 ESR Bridge contributors
 * @license    https://www.gnu.org/copyleft/gpl.html GNU GPL v3 or later
 */
final class cursor {
    /** @var int For compareduserid: the rows are being read. */
    public const ALL_COMPARED = -1;

    /** @var int For relistedbeforems: the comparison after a restart has not ended. */
    public const RELISTING = -1;

    /** @var string The table of tokens. */
    private const TABLE = 'local_esrbridge_token';

    /** @var int A cursor whose token was replaced longer ago than this restarts the feed. */
    private const TOKEN_SECONDS = 400 * DAYSECS;

    /** @var string[] The numbers after the token. */
    private const FIELDS = ['afterid', 'issuedms', 'skipremovalsbeforems', 'compareduserid', 'relistedbeforems', 'afterbasisid'];

    /** @var int The last row read. */
    public int $afterid = 0;

    /** @var int The same for rows with a basis, if the caller has asked for those. */
    public int $afterbasisid = 0;

    /** @var int When the feed was last read to the end. */
    public int $issuedms = 0;

    /** @var int After a restart, earlier removals were already delivered, and may have been undone since the backup. */
    public int $skipremovalsbeforems = 0;

    /** @var int The last user compared in this read, or ALL_COMPARED. */
    public int $compareduserid = 0;

    /** @var int When the comparison after the last restart ended, or RELISTING until then. */
    public int $relistedbeforems = 0;

    /** @var bool Whether the given cursor was unknown. */
    public bool $restarted = false;

    /**
     * Parses a cursor, which is empty for the first read.
     *
     * @param string $text
     * @return self
     */
    public static function parse(string $text): self {
        global $DB;
        $cursor = new self();
        $isvalid = preg_match('/^([0-9a-z]{32})((?:\.-?\d{1,18}){6})$/iD', $text, $parts);
        foreach ($isvalid ? explode('.', substr($parts[2], 1)) : [] as $index => $number) {
            $cursor->{self::FIELDS[$index]} = (int) $number;
        }
        if ($text === '' || ($isvalid && $DB->record_exists(self::TABLE, ['token' => $parts[1]]))) {
            return $cursor;
        }
        $restart = new self();
        $restart->restarted = true;
        $restart->relistedbeforems = self::RELISTING;
        $restart->issuedms = $restart->skipremovalsbeforems = $cursor->issuedms;
        return $restart;
    }

    /**
     * Starts a new token. Call it in the transaction that changes the feed.
     *
     * @return string
     */
    public static function create_token(): string {
        global $DB;
        $token = random_string(32);
        $DB->delete_records_select(self::TABLE, 'timecreated < ?', [time() - self::TOKEN_SECONDS]);
        $DB->insert_record(self::TABLE, ['token' => $token, 'timecreated' => time()]);
        return $token;
    }

    /**
     * Moves past a page. After the last one, the next read starts with a new comparison.
     *
     * @param int $lastid
     * @param bool $withbasis
     * @param bool $more
     */
    public function advance(int $lastid, bool $withbasis, bool $more): void {
        $this->afterid = max($this->afterid, $lastid);
        if ($withbasis) {
            $this->afterbasisid = $more ? $lastid : $this->afterid;
        }
        $this->issuedms = $more ? $this->issuedms : clock::milliseconds();
        $this->compareduserid = $more ? self::ALL_COMPARED : 0;
    }

    /**
     * Returns the cursor as text.
     *
     * @return string
     */
    public function format(): string {
        global $DB;
        $newest = current($DB->get_records(self::TABLE, null, 'id DESC', 'id, token', 0, 1));
        return implode('.', [$newest->token ?? self::create_token(), ...array_map(fn($name) => $this->$name, self::FIELDS)]);
    }
}
