using Amazon.Runtime;
using Amazon.Runtime.Internal;

namespace ActorPhysics.S3;

/// <summary>
/// The SDK reads a role's credentials once for a request's token and again for its signature. If they are renewed in between, the two do not
/// match and the server refuses the request. This step precedes the signer, and gives it one set.
/// </summary>
internal sealed class CredentialsSnapshot : PipelineHandler
{
    public override async Task<T> InvokeAsync<T>(IExecutionContext executionContext)
    {
        IRequestContext request = executionContext.RequestContext;
        if (request.Identity is not AWSCredentials source || source is AnonymousAWSCredentials)
        {
            return await base.InvokeAsync<T>(executionContext).ConfigureAwait(false);
        }

        ImmutableCredentials keys = await source.GetCredentialsAsync().ConfigureAwait(false);
        request.Identity = keys.UseToken ? new SessionAWSCredentials(keys.AccessKey, keys.SecretKey, keys.Token) : source;
        try
        {
            return await base.InvokeAsync<T>(executionContext).ConfigureAwait(false);
        }
        finally
        {
            // A retry reads them anew.
            request.Identity = source;
        }
    }
}
