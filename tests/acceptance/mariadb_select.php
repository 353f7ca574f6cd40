<?php
// Runs the query that real_databases.py gives on standard input, and prints its rows as JSON.

$request = json_decode(stream_get_contents(STDIN));
$connection = new mysqli($request->host, $request->user, $request->password, $request->database, $request->port);
$connection->set_charset('utf8mb4');
$statement = $connection->prepare($request->sql);
$statement->execute($request->parameters);
echo json_encode($statement->get_result()->fetch_all(MYSQLI_ASSOC), JSON_THROW_ON_ERROR);
