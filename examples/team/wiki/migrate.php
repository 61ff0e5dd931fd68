<?php
// Creates MediaWiki's tables, or updates them for a new version. Each instance runs this before it starts.
const MEDIAWIKI = '/usr/share/mediawiki';

set_error_handler( static function ( $level, $message ) {
	fwrite( STDERR, "prepare the database: $message\n" );
	exit( 1 );
} );
$db = pg_connect( getenv( 'DATABASE_URL' ) );
$ask = static fn ( $query ) => pg_fetch_result( pg_query( $db, $query ), 0, 0 );
$ask( 'SELECT pg_advisory_lock(1)' ); // one instance at a time, until this program exits

if ( $ask( "SELECT to_regnamespace('mediawiki')" ) === null ) {
	pg_query( $db, 'BEGIN; CREATE SCHEMA mediawiki; SET LOCAL search_path = mediawiki' );
	foreach ( [ 'tables-generated.sql', 'tables.sql' ] as $file ) {
		pg_query( $db, file_get_contents( MEDIAWIKI . "/maintenance/postgres/$file" ) );
	}
	pg_query( $db, 'COMMIT' );
}

$version = exec( 'dpkg-query --show mediawiki' );
if ( $ask( "SELECT obj_description('mediawiki'::regnamespace, 'pg_namespace')" ) !== $version ) {
	exec( 'php ' . MEDIAWIKI . '/maintenance/run.php update --quick 2>&1', $output, $failed );
	if ( $failed ) {
		trigger_error( implode( "\n", array_slice( $output, -20 ) ) );
	}
	pg_query( $db, 'COMMENT ON SCHEMA mediawiki IS ' . pg_escape_literal( $db, $version ) );
}
