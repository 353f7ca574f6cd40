<?php

namespace local_esrbridge;

/**
 * Reads the tables in cases/, as cases.py does for the simulators. Their times are local, and midnight is left out.
 */
final class cases {
    public const ZONE = 'Europe/London';

    /**
     * Returns a section's cases for a data provider, with the table's defaults filled in.
     */
    public static function load(string $table, string $section): array {
        $sections = json_decode(file_get_contents(__DIR__ . "/cases/$table.json"), true, 512, JSON_THROW_ON_ERROR);
        $defaults = $sections['defaults'] ?? [];
        $cases = [];
        foreach ($sections[$section] as $name => $case) {
            $case += $defaults['case'] ?? [];
            foreach (array_intersect_key($defaults, $case) as $list => $values) {
                $case[$list] = array_map(fn($item) => $item + $values, $case[$list]);
            }
            $cases[$name] = [$case];
        }
        return $cases;
    }

    public static function parse_time(string $text): int {
        return $text === '' ? 0 : (new \DateTime($text, new \DateTimeZone(self::ZONE)))->getTimestamp();
    }

    public static function format_time(int $time): string {
        $local = (new \DateTime("@$time"))->setTimezone(new \DateTimeZone(self::ZONE));
        return $time ? str_replace(' 00:00:00', '', $local->format('Y-m-d H:i:s')) : '';
    }

    /**
     * Calls a private static method whose public callers need the database.
     */
    public static function call_private(string $class, string $name, ...$arguments) {
        return (new \ReflectionMethod($class, $name))->invoke(null, ...$arguments);
    }
}
