<?php
$wgSitename = 'Team wiki';
$wgServer = 'https://' . ( $_SERVER['HTTP_HOST'] ?? 'wiki' ); // devctl only sends requests for the wiki's own host
$wgScriptPath = '';
$wgSecretKey = trim( file_get_contents( '/run/secrets/wiki-key' ) );
$wgPingback = false;
$wgEnableEmail = false;
wfLoadSkin( 'Vector' );

$wgDBtype = 'postgres';
$wgDBserver = getenv( 'PGHOST' );
$wgDBport = (int)getenv( 'PGPORT' );
$wgDBname = getenv( 'PGDATABASE' );
$wgDBuser = getenv( 'PGUSER' );
$wgDBpassword = getenv( 'PGPASSWORD' );
$wgDBmwschema = 'mediawiki';

// All instances share sessions and uploads. Each has its own translations and locks.
$wgSessionCacheType = CACHE_DB;
$wgCacheDirectory = '/var/cache/mediawiki';
$wgEnableUploads = true;
$wgFileExtensions[] = 'pdf';
$wgLockManagers[] = [ 'name' => 'fsLockManager', 'class' => FSLockManager::class, 'lockDirectory' => '/tmp/locks' ];

// devctl signs people in, and each gets an account at the first visit.
$wgAutoloadClasses['HeaderSessions'] = '/etc/mediawiki/HeaderSessions.php';
$wgSessionProviders['header'] = [ 'class' => 'HeaderSessions', 'args' => [ [ 'sessionCookieName' => '_user_session' ] ] ];
$wgGroupPermissions['*'] = [ 'autocreateaccount' => true ];
$wgInvalidUsernameCharacters = ':>='; // a name may be an email address
$wgUserrightsInterwikiDelimiter = '>';
