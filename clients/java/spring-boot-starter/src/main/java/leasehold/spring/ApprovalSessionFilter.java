package leasehold.spring;

import jakarta.servlet.FilterChain;
import jakarta.servlet.ServletException;
import jakarta.servlet.http.HttpServletRequest;
import jakarta.servlet.http.HttpServletResponse;
import jakarta.servlet.http.HttpServletResponseWrapper;
import java.io.IOException;
import java.util.Objects;
import org.springframework.beans.factory.ObjectProvider;
import org.springframework.core.Ordered;
import org.springframework.web.filter.OncePerRequestFilter;
import org.springframework.web.util.UrlPathHelper;

/**
 * Leads an approver whose session has ended back to the page. Spring Security refuses such a form before the page sees
 * it, and the application's error page would not say whether anything was approved. The refusal itself stands.
 */
final class ApprovalSessionFilter extends OncePerRequestFilter implements Ordered {
    /** With this parameter, the page says that its form was refused. */
    static final String ENDED = "ended";
    /** Spring Security's filter has the order -100. */
    private static final int BEFORE_SECURITY = -101;

    private final ObjectProvider<ApprovalPage> pages;

    ApprovalSessionFilter(ObjectProvider<ApprovalPage> pages) {
        this.pages = pages;
    }

    @Override
    public int getOrder() {
        return BEFORE_SECURITY;
    }

    @Override
    protected boolean shouldNotFilter(HttpServletRequest request) {
        return !request.getMethod().equals("POST") || pages.stream()
                .noneMatch(page -> UrlPathHelper.defaultInstance.getPathWithinApplication(request).endsWith(page.path));
    }

    @Override
    protected void doFilterInternal(HttpServletRequest request, HttpServletResponse response, FilterChain chain)
            throws ServletException, IOException {
        chain.doFilter(request, new HttpServletResponseWrapper(response) {
            @Override
            public void sendError(int status) throws IOException {
                sendError(status, null);
            }

            @Override
            public void sendError(int status, String message) throws IOException {
                if (status != SC_FORBIDDEN) {
                    super.sendError(status, message);
                    return;
                }
                String period = Objects.toString(request.getParameter("period"), "");
                setStatus(SC_SEE_OTHER);
                setHeader("Location", ApprovalHtml.linkTo(period) + "&" + ENDED + "=1");
            }
        });
    }
}
