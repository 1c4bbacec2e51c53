package leasehold.spring;

import jakarta.servlet.http.Cookie;
import jakarta.servlet.http.HttpServletRequest;
import jakarta.servlet.http.HttpServletResponse;
import java.util.Map;
import java.util.UUID;
import org.springframework.http.ResponseCookie;
import org.springframework.security.web.csrf.CsrfToken;
import org.springframework.util.StringUtils;
import org.springframework.web.util.WebUtils;

/**
 * Keeps another site from approving through an approver's browser. A REST application often turns Spring Security's
 * CSRF protection off, and has no sessions. So the form also carries a token of its own, which must match a cookie.
 */
final class ApprovalToken {
    private static final String NAME = "leasehold_csrf";

    private ApprovalToken() {}

    /** Returns the form's hidden fields, and sets the cookie if it is missing. */
    static Map<String, String> issue(HttpServletRequest request, HttpServletResponse response) {
        String token = readCookie(request);
        if (token == null) {
            token = UUID.randomUUID().toString();
            var cookie = ResponseCookie.from(NAME, token).httpOnly(true).secure(request.isSecure()).sameSite("Lax");
            response.addHeader("Set-Cookie", cookie.build().toString());
        }
        if (request.getAttribute(CsrfToken.class.getName()) instanceof CsrfToken ofSpring) {
            return Map.of(NAME, token, ofSpring.getParameterName(), ofSpring.getToken());
        }
        return Map.of(NAME, token);
    }

    /** A site under the same domain could set the cookie, but not the browser's header. */
    static boolean isValid(HttpServletRequest request) {
        String site = request.getHeader("Sec-Fetch-Site");
        String token = readCookie(request);
        boolean isFromElsewhere = site != null && !site.equals("same-origin");
        return !isFromElsewhere && token != null && token.equals(request.getParameter(NAME));
    }

    private static String readCookie(HttpServletRequest request) {
        Cookie cookie = WebUtils.getCookie(request, NAME);
        return cookie != null && StringUtils.hasText(cookie.getValue()) ? cookie.getValue() : null;
    }
}
