<?php

use MediaWiki\Request\WebRequest;
use MediaWiki\Session\ImmutableSessionProviderWithCookie;
use MediaWiki\Session\SessionInfo;
use MediaWiki\Session\UserInfo;

/** Signs in the user whom devctl names in X-Forwarded-User. devctl deletes this header if a client sends it. */
class HeaderSessions extends ImmutableSessionProviderWithCookie {
	public function provideSessionInfo( WebRequest $request ) {
		$name = $this->userNameUtils->getCanonical( (string)$request->getHeader( 'X-Forwarded-User' ), 'usable' );
		if ( $name === false ) {
			return null;
		}
		// The cookie only keeps the tokens of forms. If it belongs to another user, forceUse starts a new session.
		$id = $this->getSessionIdFromCookie( $request );
		return new SessionInfo( SessionInfo::MAX_PRIORITY, [
			'provider' => $this,
			'id' => $id ?? $this->manager->generateSessionId(),
			'userInfo' => UserInfo::newFromName( $name, true ),
			'persisted' => $id !== null,
			'forceUse' => true,
		] );
	}
}
