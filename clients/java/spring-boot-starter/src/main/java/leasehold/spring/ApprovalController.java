package leasehold.spring;

import jakarta.servlet.http.HttpServletRequest;
import jakarta.servlet.http.HttpServletResponse;
import java.io.IOException;
import java.util.List;
import leasehold.JobCall;
import leasehold.LeaseException;
import leasehold.internal.link.Link;
import leasehold.internal.text.Messages;
import org.springframework.beans.factory.config.ConfigurableListableBeanFactory;
import org.springframework.http.HttpStatus;
import org.springframework.security.access.AccessDeniedException;
import org.springframework.security.authentication.AnonymousAuthenticationToken;
import org.springframework.security.core.Authentication;
import org.springframework.security.core.context.SecurityContextHolder;
import org.springframework.util.ClassUtils;
import org.springframework.web.bind.annotation.RequestMethod;
import org.springframework.web.servlet.mvc.method.RequestMappingInfo;
import org.springframework.web.servlet.mvc.method.annotation.RequestMappingHandlerMapping;

/** The route of one {@link ApprovalPage}. It checks the user itself, so it does not rely on the application's rules. */
record ApprovalController(ApprovalPage page, JobCall job, ApprovalAccess access) {
    static final String ROUTES = "requestMappingHandlerMapping";
    private static final String NAMELESS = "You cannot approve, because your login has no name that could be recorded. "
            + "Ask a developer to give the ApprovalPage an approverName.";
    private static final String SESSION_ENDED = "Nothing was stored, because your session had ended. Read the page, "
            + "and press the button again.";

    /** Each method is registered alone, so that Spring refuses a path that one of the application's routes has. */
    static void serve(ConfigurableListableBeanFactory beans, ApprovalPage page, JobCall job) {
        var routes = beans.getBean(ROUTES, RequestMappingHandlerMapping.class);
        var controller = new ApprovalController(page, job, new ApprovalAccess(beans));
        var handle = ClassUtils.getMethod(
                ApprovalController.class, "handle", HttpServletRequest.class, HttpServletResponse.class);
        for (RequestMethod method : List.of(RequestMethod.GET, RequestMethod.POST)) {
            var route = RequestMappingInfo.paths(page.path).methods(method).options(routes.getBuilderConfiguration());
            routes.registerMapping(route.build(), controller, handle);
        }
    }

    public void handle(HttpServletRequest request, HttpServletResponse response) throws IOException {
        Authentication user = SecurityContextHolder.getContext().getAuthentication();
        if (user instanceof AnonymousAuthenticationToken) { // Spring Security then asks for a login.
            throw new AccessDeniedException("the approval page needs a login");
        }
        response.setHeader("Cache-Control", "no-store");
        boolean isPost = request.getMethod().equals("POST");
        boolean isApprover = access.has(user, page.authority);
        if (!isApprover && (isPost || !access.has(user, page.readerAuthority))) {
            refuse(response, "This needs a login with " + page.authority + ".");
            return;
        }
        access.requireFactors(user, request);
        String approver = isApprover ? ApprovalAccess.nameOf(user, page) : "";
        if (isPost && approver.isEmpty()) {
            refuse(response, NAMELESS);
        } else if (isPost && !ApprovalToken.isValid(request)) {
            refuse(response, "Nothing was stored, because the form was not this page's. Allow cookies, and open the "
                    + "page again.");
        } else if (isApprover && approver.isEmpty()) {
            answer(new ApprovalRequest(page, job, approver, request, response), NAMELESS);
        } else {
            boolean hasEnded = request.getParameter(ApprovalSessionFilter.ENDED) != null;
            answer(new ApprovalRequest(page, job, approver, request, response), hasEnded ? SESSION_ENDED : null);
        }
    }

    private void answer(ApprovalRequest request, String notice) throws IOException {
        try {
            request.answer(notice);
        } catch (LeaseException error) {
            Link.LOG.error("the approval page of {} has failed", page.job, error);
            new ApprovalHtml("Payouts of " + page.job).error(Messages.PAGE_FAILED.of(error.getMessage()))
                    .send(request.response(), HttpStatus.INTERNAL_SERVER_ERROR);
        }
    }

    private static void refuse(HttpServletResponse response, String reason) throws IOException {
        new ApprovalHtml("Forbidden").error(reason).send(response, HttpStatus.FORBIDDEN);
    }
}
