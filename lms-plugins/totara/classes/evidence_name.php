<?php
// Part of ESR Bridge for Totara, free software under the GNU GPL, version 3 or later. See the file LICENSE.

namespace local_esrbridge;

defined('MOODLE_INTERNAL') || die();

/**
 * The name of an item of evidence. This type of evidence has no expiry field, so the expiry date goes into the name.
 */
final class evidence_name {
    private const MAX_LENGTH = 255;

    /** @var string the competence in ordinary words */
    public $title;

    /** @var string YYYY-MM-DD, or empty */
    public $expires;

    /** @var string the competence as it was given, such as "NHS|CSTF|Fire Safety - 1 Year|" */
    private $competence;

    public function __construct(string $competence, string $expires) {
        $this->competence = $competence;
        $this->expires = $expires;
        $this->title = self::shorten($competence);
    }

    /**
     * Reads a stored name, whichever version wrote it.
     */
    public static function parse(string $name): self {
        preg_match('/^(.*?)(?: \(until (\d{4}-\d\d-\d\d)\))?$/sD', self::unescape($name), $parts);
        return new self($parts[1], $parts[2] ?? '');
    }

    /**
     * Returns the name as plain text.
     */
    public function format(): string {
        return $this->append_expiry($this->title);
    }

    /**
     * Returns the name to store. Totara strips whatever follows a "<", even the expiry, so such a name is escaped.
     */
    public function format_for_storage(): string {
        $name = $this->format();
        $isplain = strpos($name, '<') === false && self::unescape($name) === $name;
        return $isplain ? $name : htmlspecialchars($name, ENT_NOQUOTES);
    }

    /**
     * Returns whether a stored name is this one. ESR's own form of it counts too, so that such an item is not written again.
     */
    public function matches(string $name): bool {
        return in_array($name, [$this->format_for_storage(), $this->format(), $this->append_expiry($this->competence)], true);
    }

    /**
     * Drops the framework. ESR's names have four parts, of which the last is usually empty.
     */
    private static function shorten(string $competence): string {
        $parts = array_map('trim', explode('|', rtrim($competence, '|')));
        $words = [];
        if (substr($competence, -1) === '|') {
            $words = array_slice($parts, -1);
        } else if (count($parts) >= 4) {
            $words = array_slice($parts, 2);
        }
        $title = implode(' - ', array_filter($words, 'strlen'));
        return $title === '' ? $competence : $title;
    }

    private static function unescape(string $name): string {
        return htmlspecialchars_decode($name, ENT_NOQUOTES);
    }

    private function append_expiry(string $text): string {
        $until = $this->expires === '' ? '' : " (until $this->expires)";
        return mb_substr($text, 0, self::MAX_LENGTH - mb_strlen($until)) . $until;
    }
}
