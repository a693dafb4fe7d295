using System.Net;

namespace ActorPhysics.Machines.Effects;

/// <summary>Follows a 307 or 308, which repeats the whole POST at its target, and no redirect that would turn it into a GET or drop TLS.</summary>
/// <param name="inner">Must not follow redirects itself.</param>
internal sealed class PostRedirectHandler(HttpMessageHandler inner) : DelegatingHandler(inner)
{
    private const int MaxRedirects = 10;

    protected override async Task<HttpResponseMessage> SendAsync(HttpRequestMessage request, CancellationToken cancellationToken)
    {
        HttpResponseMessage response = await base.SendAsync(request, cancellationToken).ConfigureAwait(false);
        for (int followed = 0; followed < MaxRedirects && TargetOf(response, request.RequestUri) is { } target; followed++)
        {
            response.Dispose();
            request.RequestUri = target;
            response = await base.SendAsync(request, cancellationToken).ConfigureAwait(false);
        }

        return response;
    }

    private static Uri? TargetOf(HttpResponseMessage response, Uri? requested) =>
        response.StatusCode is HttpStatusCode.TemporaryRedirect or HttpStatusCode.PermanentRedirect
        && Uri.TryCreate(requested, response.Headers.Location, out Uri? target)
        && (target.Scheme == Uri.UriSchemeHttps || target.Scheme == requested?.Scheme)
            ? target
            : null;
}
