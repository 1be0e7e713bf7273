/** The version in package.json; test/tidy checks that they are equal. */
export const programVersion = '0.7.1';

/**
 * The version of Docker Compose that this program is compatible with. Other tools read it from the labels of
 * containers and images.
 */
export const composeVersion = '2.40.3';
