using ActorPhysics.Akka.Groups;
using ActorPhysics.Wire.Requests;
using Akka.Actor;

/// <summary>Answers every failure with a status code and ProblemDetails, in every environment. Messages and stack traces go to the log only.</summary>
public static class Problems
{
    public static void AddProblems(this IServiceCollection services) => services
        .AddExceptionHandler(options => options.StatusCodeSelector = StatusOf)
        .AddProblemDetails(options => options.CustomizeProblemDetails = AddOutcome);

    private static void AddOutcome(ProblemDetailsContext context)
    {
        if (context.Exception is OperationException or AskTimeoutException or ObjectDisposedException)
        {
            bool mayHaveTakenEffect = context.Exception is not OperationException { MayHaveTakenEffect: false };
            context.ProblemDetails.Extensions["mayHaveTakenEffect"] = mayHaveTakenEffect;
            context.ProblemDetails.Detail = mayHaveTakenEffect
                ? "The request may have taken effect. If you repeat it, it may take effect twice."
                : "The request changed nothing.";
        }
    }

    private static int StatusOf(Exception exception) => exception switch
    {
        OperationException failure => failure.Reply.Outcome switch
        {
            ResponseOutcome.TimedOut or ResponseOutcome.Unknown => StatusCodes.Status504GatewayTimeout,
            ResponseOutcome.Refused => StatusCodes.Status422UnprocessableEntity,
            ResponseOutcome.TooLarge => StatusCodes.Status413PayloadTooLarge,
            ResponseOutcome.BadRequest when !failure.MayHaveTakenEffect => StatusCodes.Status400BadRequest,
            ResponseOutcome.BadRequest or ResponseOutcome.ResultTooLarge or ResponseOutcome.NotAuthorized => StatusCodes.Status500InternalServerError,

            // Proxies repeat a request after 503, so that status must mean that nothing happened.
            _ => failure.MayHaveTakenEffect ? StatusCodes.Status504GatewayTimeout : StatusCodes.Status503ServiceUnavailable,
        },

        // The node stopped during the request.
        AskTimeoutException or ObjectDisposedException => StatusCodes.Status504GatewayTimeout,
        _ => StatusCodes.Status500InternalServerError,
    };
}
