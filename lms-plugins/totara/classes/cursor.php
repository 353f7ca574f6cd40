<?php
// Part of ESR Bridge for Totara, free software under the GNU GPL, version 3 or later. See the file LICENSE.

namespace local_esrbridge;

defined('MOODLE_INTERNAL') || die();

/**
 * A position in the feed. It names the newest token, which a database restored from before a change does not have.
 */
final class cursor {

    const TOKEN_TABLE = 'local_esrbridge_reading';

    /** A cursor whose token was replaced longer ago than this restarts the feed. */
    const TOKEN_SECONDS = 400 * DAYSECS;

    const ALL_COMPARED = -1;

    const RELISTING = -1;

    /** The numbers after the token. */
    const FIELDS = [
        'afterid', 'afterremovalid', 'issuedms', 'skipremovalsbeforems', 'compareduserid', 'relistedbeforems', 'afterbasisid',
    ];

    /** @var int the last row read */
    public $afterid = 0;

    /** @var int the same for removals */
    public $afterremovalid = 0;

    /** @var int the same for rows with a basis, if the caller has asked for those */
    public $afterbasisid = 0;

    /** @var int when removals were last read to the end */
    public $issuedms = 0;

    /** @var int after a restart, earlier removals were already delivered, and may have been undone since the backup */
    public $skipremovalsbeforems = 0;

    /** @var int the last user compared in this read, or ALL_COMPARED */
    public $compareduserid = 0;

    /** @var int when the comparison after the last restart ended, or RELISTING until then */
    public $relistedbeforems = 0;

    /** @var bool whether the given cursor was unknown */
    public $restarted = false;

    public static function parse(string $text): self {
        global $DB;
        $cursor = new self();
        if ($text === '') {
            return $cursor;
        }
        $isvalid = preg_match('/^([0-9a-z]{1,32})((?:\.-?\d{1,18}){7})$/iD', $text, $parts);
        foreach ($isvalid ? explode('.', substr($parts[2], 1)) : [] as $index => $number) {
            $cursor->{self::FIELDS[$index]} = (int) $number;
        }
        if ($isvalid && $DB->record_exists(self::TOKEN_TABLE, ['token' => $parts[1]])) {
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
     */
    public static function create_token(): string {
        global $DB;
        $token = random_string(32);
        $DB->delete_records_select(self::TOKEN_TABLE, 'timecreated < ?', [time() - self::TOKEN_SECONDS]);
        $DB->insert_record(self::TOKEN_TABLE, (object) ['token' => $token, 'timecreated' => time()]);
        return $token;
    }

    /**
     * Moves past a page. After the last one, the next read starts with a new comparison.
     */
    public function advance(int $lastid, bool $withbasis, bool $more): void {
        $this->afterid = max($this->afterid, $lastid);
        $this->afterremovalid = max($this->afterremovalid, $lastid);
        $this->issuedms = $more ? $this->issuedms : clock::milliseconds();
        if ($withbasis) {
            $this->afterbasisid = max($this->afterbasisid, $lastid);
        }
        $this->compareduserid = $more ? self::ALL_COMPARED : 0;
    }

    public function format(): string {
        global $DB;
        $newest = $DB->get_records(self::TOKEN_TABLE, null, 'id DESC', 'id, token', 0, 1);
        $parts = [$newest ? reset($newest)->token : self::create_token()];
        foreach (self::FIELDS as $name) {
            $parts[] = $this->$name;
        }
        return implode('.', $parts);
    }
}
