using Amazon.Runtime;
using Amazon.Runtime.Internal;
using Amazon.S3;

namespace ActorPhysics.S3;

/// <summary>
/// The SDK reads the XML of an answer with blocking calls, on the thread that brought the headers. In a process with inline socket completions,
/// that thread would then wait for itself. This client moves to the thread pool first.
/// </summary>
internal sealed class PoolThreadS3Client : AmazonS3Client
{
    public PoolThreadS3Client(AmazonS3Config config)
        : base(config)
    {
    }

    public PoolThreadS3Client(AWSCredentials credentials, AmazonS3Config config)
        : base(credentials, config)
    {
    }

    protected override void CustomizeRuntimePipeline(RuntimePipeline pipeline)
    {
        base.CustomizeRuntimePipeline(pipeline);
        pipeline.AddHandlerBefore<Signer>(new CredentialsSnapshot());
        pipeline.AddHandlerAfter<Unmarshaller>(new ThreadSwitch());
    }

    private sealed class ThreadSwitch : PipelineHandler
    {
        public override async Task<T> InvokeAsync<T>(IExecutionContext executionContext)
        {
            try
            {
                return await base.InvokeAsync<T>(executionContext).ConfigureAwait(false);
            }
            finally
            {
                // The XML of an error is read in the same way.
                await Task.CompletedTask.ConfigureAwait(ConfigureAwaitOptions.ForceYielding);
            }
        }
    }
}
